package io.github.coordd;

import java.time.Duration;
import java.util.Objects;
import java.util.function.IntPredicate;

/**
 * A worker pool, whose partitions each have one owner at a time. Any thread may use it.
 *
 * <pre>{@code
 * var pool = locker.pool("outbox", 32);
 * pool.run(WorkerOptions.of(hostname), part -> {
 *   while (!part.waitMoving(Duration.ofSeconds(1))) {
 *     publish(part.number(), part.name(), part.token());
 *   }
 * });
 * }</pre>
 */
public final class Pool {
  /** How long {@code serve} waits for a load. */
  private static final long LOAD_MS = 5000;

  final int partitions;

  /** The last call of {@code run}, or null. */
  volatile Run run;

  /** Tells whether a fake has assigned a partition, which its worker may not have got yet. */
  volatile IntPredicate isPromised = _ -> false;

  private final Engine engine;
  private final String name;
  private final Router router;

  Pool(Engine engine, String name, int partitions) {
    this.engine = engine;
    this.name = name;
    this.partitions = partitions;
    router = new Router(engine, name, partitions);
  }

  /**
   * Is like {@link #run(WorkerOptions, Partition.Work)}, for a worker that only calls
   * {@link #serve(String)}.
   *
   * @param options the worker's ID and further options
   * @throws InterruptedException after the hand-over, if the thread is interrupted
   */
  public void run(WorkerOptions options) throws InterruptedException {
    join(options, null);
  }

  /**
   * Joins the pool, which it creates if necessary, and calls the work for each partition that this
   * process owns. Work that fails is repeated after a pause that grows to 10 s. Work that returns
   * early keeps its partition, and is not repeated.
   *
   * <p>Each partition has a daemon thread, with the inheritable thread-local variables of this one.
   * In a pool of more than 256 partitions, that is a virtual thread, so work that computes must
   * call {@link Partition#waitMoving} often to let the others run.
   *
   * <p>The worker waits out outages. After a loss, it joins again once all its work has returned.
   * {@link #leave()} and {@link Locker#close} hand all partitions over, and this call then returns.
   *
   * @param options the worker's ID and further options
   * @param work what to do for a partition
   * @throws InterruptedException after the hand-over, if the thread is interrupted
   * @throws MisconfiguredException if the first join is refused, or the pool has another number of
   *     partitions or is deleted
   * @throws LockLostException if the worker is evicted
   * @throws CoorddException if work still runs 30 s after a loss
   * @throws LockerClosedException if the {@code Locker} was closed before the call
   * @throws IllegalStateException if another call, or its work, is still running
   */
  public void run(WorkerOptions options, Partition.Work work) throws InterruptedException {
    join(options, Objects.requireNonNull(work, "work"));
  }

  /**
   * Calls {@link #leave(Duration)} with a timeout of 25 s.
   *
   * @return whether the worker has left
   */
  public boolean leave() {
    return leave(Duration.ofMillis(Run.LEAVE_MS));
  }

  /**
   * Hands the worker's partitions over, and waits for that, even if the thread is interrupted.
   * {@code run} then returns, and may be called again. Locks and {@link #owner(String)} keep
   * working.
   *
   * <p>The call does not wait on a thread that is in the worker's function, load, save or health
   * check, or that has an open block of {@code serve}.
   *
   * @param timeout from zero to {@code ChronoUnit.FOREVER.getDuration()}
   * @return true if the worker has left, or {@code run} has not been called. After false, the
   *     hand-over continues; if the time has run out, {@link Locker#close} does not wait for it.
   * @throws IllegalArgumentException if the timeout is negative
   */
  public boolean leave(Duration timeout) {
    long timeoutMs = Clock.toMillis("timeout", timeout);
    Run current;
    synchronized (this) { // The leave must reach the engine after the start.
      current = run;
    }
    return current == null || current.leave(timeoutMs);
  }

  /**
   * Reports whether the cluster has accepted the worker's start, as for a readiness probe. It sends
   * no request.
   *
   * @return false before the start, after a loss until the next start, and from the call of
   *     {@link #leave()} or {@link Locker#close} on
   */
  public boolean hasStarted() {
    return run instanceof Run current && current.hasStarted();
  }

  /**
   * Begins a block for a key that this worker owns. A move waits until the block is closed. Blocks
   * do not exclude each other, even for one key. For an owned key, the call sends no request, and
   * waits only for {@linkplain WorkerOptions#withLoad the load}, for up to 5 s.
   *
   * @param key the key
   * @return the key's partition, which the caller must close
   * @throws NotOwnerException if this process does not own the key, is handing it over, or has not
   *     loaded its partition in time
   * @throws ParkedException if the key's partition is parked
   * @throws InterruptedException if the thread is interrupted during a wait
   */
  public Partition serve(String key) throws InterruptedException {
    return serve(Hash.utf8(key));
  }

  /**
   * Is like {@link #serve(String)}.
   *
   * @param key the key
   * @return the key's partition, which the caller must close
   * @throws InterruptedException if the thread is interrupted during a wait
   */
  public Partition serve(byte[] key) throws InterruptedException {
    int number = partition(key);
    Ownership owned = awaitOwnership(number);
    if (owned != null && owned.awaitState(LOAD_MS) && !owned.isLost(engine.clock.exactNow())
        && owned.enter()) {
      return new Partition(owned, true);
    }
    Route route;
    try {
      // A worker that is cut off refuses all keys, and must not delay the retries of its callers.
      route = router.route(number, null, 0, engine.opens.problem.isEmpty() ? Waits.ANSWER_MS : 0);
    } catch (UnavailableException | MisconfiguredException | LockerClosedException _) {
      route = null;
    }
    throw new NotOwnerException(describeRefusal(number, owned, route), route);
  }

  /**
   * Returns the owner of a key from a local copy of the pool's table, which pushes keep current.
   * Only the first call sends a request. The process need not be a worker.
   *
   * @param key the key
   * @return the route, which may be outdated, and whose worker is "" if the key has no owner
   * @throws InterruptedException if the thread is interrupted while it waits for the first table
   * @throws ParkedException if the key's partition is parked
   * @throws UnavailableException if there is no table after 5 s, as when the pool does not exist
   * @throws MisconfiguredException if a permission is missing, or the number of partitions differs
   * @throws LockerClosedException if the {@code Locker} is closed
   */
  public Route owner(String key) throws InterruptedException {
    return owner(Hash.utf8(key));
  }

  /**
   * Is like {@link #owner(String)}.
   *
   * @param key the key
   * @return the route
   * @throws InterruptedException if the thread is interrupted while it waits for the first table
   */
  public Route owner(byte[] key) throws InterruptedException {
    return router.route(partition(key), null, 0, Waits.ANSWER_MS);
  }

  /**
   * Asks for the table's changes after a worker has refused a key, and waits until the key has an
   * owner with another token. It fails as {@link #owner(String)} does.
   *
   * @param key the key
   * @param newerThan the route that has failed
   * @param wait how long to wait for a newer route
   * @return the newer route, or the current one when the wait ends
   * @throws InterruptedException if the thread is interrupted
   */
  public Route owner(String key, Route newerThan, Duration wait) throws InterruptedException {
    return owner(Hash.utf8(key), newerThan, wait);
  }

  /**
   * Is like {@link #owner(String, Route, Duration)}.
   *
   * @param key the key
   * @param newerThan the route that has failed
   * @param wait how long to wait for a newer route
   * @return the newer route, or the current one when the wait ends
   * @throws InterruptedException if the thread is interrupted
   */
  public Route owner(byte[] key, Route newerThan, Duration wait) throws InterruptedException {
    Objects.requireNonNull(newerThan, "newerThan");
    return router.route(partition(key), newerThan, Clock.toMillis("wait", wait), Waits.ANSWER_MS);
  }

  /**
   * Computes the partition of a key, as all clients do. It sends no request.
   *
   * @param key the key, which is hashed as UTF-8
   * @return a number from 0 that is below the number of partitions
   * @throws IllegalArgumentException if the key has a lone surrogate, as in every method with a key
   */
  public int partition(String key) {
    return partition(Hash.utf8(key));
  }

  /**
   * Is like {@link #partition(String)}.
   *
   * @param key the key
   * @return a number from 0 that is below the number of partitions
   */
  public int partition(byte[] key) {
    return Hash.partition(key, partitions);
  }

  /** Returns null if the partition is not owned. Only a fake makes it wait. */
  private Ownership awaitOwnership(int number) throws InterruptedException {
    for (long waitedMs = 0; ; waitedMs += 2) {
      Ownership owned = run instanceof Run current ? current.worker.get(number) : null;
      if (owned != null && !owned.isMoving() || !isPromised.test(number) || waitedMs >= LOAD_MS) {
        return owned;
      }
      Thread.sleep(2);
    }
  }

  /** The ownership and the route may be null. */
  private String describeRefusal(int number, Ownership owned, Route route) {
    String refusal = "this process does not serve '" + name + "/" + number + "'";
    String owner = route == null ? "" : route.worker();
    String ownerClause = owner.isEmpty() ? "" : "; its owner is " + owner;
    Run current = run;
    if (owned != null) {
      boolean isLoading = !owned.isLost(engine.clock.now()) && !owned.isMoving();
      return refusal + (isLoading ? ", because its load has not succeeded within 5 s"
          : ", because the partition must move or was lost");
    } else if (current == null || current.worker.hasEnded) {
      return refusal + ", because no call of run is active in it" + ownerClause + ". "
          + NotOwnerException.ONE_PROCESS;
    } else if (owner.equals(current.options.id)) {
      return refusal + ownerClause + ", which is this worker's own ID, so the partition is just "
          + "moving, or another process has that ID. " + NotOwnerException.ONE_PROCESS;
    }
    return refusal + ownerClause;
  }

  private void join(WorkerOptions options, Partition.Work work) throws InterruptedException {
    var next = new Run(engine, name, partitions, options, work);
    if (Thread.interrupted()) {
      throw new InterruptedException();
    }
    synchronized (this) {
      Run former = run;
      if (former != null && !former.worker.hasEnded) {
        throw new IllegalStateException("the pool '" + name + "' already has a running worker");
      }
      run = next;
      try {
        engine.loop.post(next.worker::start);
      } catch (UnavailableException e) {
        run = former;
        throw e;
      }
    }
    next.await();
  }
}
