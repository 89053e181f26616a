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

  @Override
  public Pool pool(String name, int partitions) {
    Pool pool = super.pool(name, partitions);
    engine.loop.post(() -> cluster.pool(name).partitions = partitions);
    pool.isPromised = number -> cluster.isPromised(name, number);
    return pool;
  }

  /**
   * Gives a partition to the worker of {@link Pool#run}, now or when it joins. The worker owns no
   * others. {@link Pool#serve(String)} waits up to 5 s until it has the partition, so a test need
   * not wait for the thread that calls {@code run}.
   *
   * @param pool the name of the pool
   * @param partition the number of the partition
   * @throws IllegalArgumentException if the pool has no such partition
   */
  public void assign(String pool, int partition) {
    control(() -> cluster.pool(pool).assign(partition));
  }

  /**
   * Tells the worker to hand a partition over, which it does when its work has returned.
   *
   * @param pool the name of the pool
   * @param partition the number of the partition
   * @throws IllegalStateException if the partition is not assigned
   */
  public void revoke(String pool, int partition) {
    control(() -> cluster.pool(pool).revoke(partition));
  }

  /**
   * Makes the worker lose a partition at once, without a hand-over.
   *
   * @param pool the name of the pool
   * @param partition the number of the partition
   * @throws IllegalStateException if the partition is neither assigned nor being handed over
   */
  public void losePartition(String pool, int partition) {
    control(() -> cluster.pool(pool).lose(partition));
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
    for (int turn = 0; turn < 2; turn++) { // A worker answers a push with a request.
      CompletableFuture.runAsync(() -> {}, engine.loop::post).join();
    }
  }
}
