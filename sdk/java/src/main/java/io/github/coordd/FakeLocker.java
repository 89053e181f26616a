package io.github.coordd;

import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * A {@link Locker} for unit tests, with a cluster of its own in memory. It needs no server, reads
 * no settings, and runs in real time.
 *
 * <pre>{@code
 * var locker = new FakeLocker();
 * locker.take("wallet:1");
 * assertThrows(LockBusyException.class, () -> new Bank(locker).withdraw(1, 100));
 * }</pre>
 *
 * <p>Any thread may call the methods that control the cluster. They have taken effect when they
 * return.
 */
public final class FakeLocker extends Locker {
  private final FakeCluster cluster;

  /** Begins with free locks and an available cluster. */
  public FakeLocker() {
    this(null);
  }

  /**
   * Begins with free locks, an available cluster and a hook.
   *
   * @param onEvent as in {@link Locker.Builder#onEvent}
   */
  public FakeLocker(Consumer<Event> onEvent) {
    super(new Engine(Clock.SYSTEM, onEvent, FakeCluster::new));
    cluster = (FakeCluster) engine.connector;
  }

  /**
   * Lets another client, named {@code other}, hold a lock until {@link #release}.
   *
   * @param name the name of the lock
   * @throws IllegalStateException if the name is in use
   */
  public void take(String name) {
    Arguments.checkName("name", name);
    control(() -> cluster.take(name));
  }

  /**
   * Ends the hold of {@link #take}, so that the next waiter gets the lock.
   *
   * @param name the name of the lock
   * @throws IllegalStateException if the other client does not hold it
   */
  public void release(String name) {
    control(() -> cluster.release(name));
  }

  /**
   * Makes this {@code Locker} lose all its holds of a name at once, which frees the name.
   *
   * @param name the name of a lock or a semaphore
   * @throws IllegalStateException if it has no hold of that name
   */
  public void lose(String name) {
    control(() -> cluster.lose(name));
  }

  /**
   * Begins or ends an outage. During one, new calls fail at once with an
   * {@link UnavailableException}, no wait is granted, and holds are lost at their deadline.
   *
   * @param available false for an outage
   */
  public void setAvailable(boolean available) {
    control(() -> cluster.setAvailable(available));
  }

  private void control(Runnable change) {
    var refusal = new CompletableFuture<RuntimeException>();
    engine.loop.post(() -> {
      try {
        cluster.apply(change);
        refusal.complete(null);
      } catch (RuntimeException e) {
        refusal.complete(e);
      }
    });
    if (refusal.join() != null) {
      throw (RuntimeException) refusal.join().fillInStackTrace();
    }
  }
}
