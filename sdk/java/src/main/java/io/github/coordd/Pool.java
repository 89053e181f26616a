package io.github.coordd;

import java.time.Duration;
import java.util.Objects;

/**
 * A worker pool, whose partitions each have one owner at a time. Any thread may use it.
 *
 * <pre>{@code
 * var pool = locker.pool("outbox", 256);
 * pool.run(WorkerOptions.of(hostname), part -> {
 *   while (!part.waitMoving(Duration.ofSeconds(1))) {
 *     publish(part.number(), part.name(), part.token());
 *   }
 * });
 * }</pre>
 */
public final class Pool {
  final int partitions;
  private final Engine engine;
  private final String name;
  private final Router router;
  private volatile Worker worker;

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
   * Joins the pool, which it creates if necessary, and calls the work on a virtual thread for each
   * partition that this process owns. Work that fails is repeated after a pause that grows to 10 s.
   * Work that returns early keeps its partition, and is not repeated.
   *
   * <p>The worker waits out outages. After a loss, it joins again once all its work has returned.
   * {@link Locker#close} hands all partitions over, and this call then returns.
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
   * Begins a block for a key that this worker owns. A move waits until the block is closed. For an
   * owned key, the call sends no request and does not wait.
   *
   * @param key the key
   * @return the key's partition, which the caller must close
   * @throws NotOwnerException if this process does not own the key, or is handing it over
   * @throws ParkedException if the key's partition is parked
   * @throws InterruptedException if the thread is interrupted while a refusal reads the owner
   */
  public Partition serve(String key) throws InterruptedException {
    return serve(Hash.utf8(key));
  }

  /**
   * Is like {@link #serve(String)}.
   *
   * @param key the key
   * @return the key's partition, which the caller must close
   * @throws InterruptedException if the thread is interrupted while a refusal reads the owner
   */
  public Partition serve(byte[] key) throws InterruptedException {
    int number = partition(key);
    Ownership owned = worker == null ? null : worker.get(number);
    if (owned != null && !owned.isLost(engine.clock.exactNow()) && owned.enter()) {
      return new Partition(owned, true);
    }
    Route route;
    try {
      // A worker that is cut off refuses all keys, and must not delay the retries of its callers.
      route = router.route(number, null, 0, engine.opens.problem.isEmpty() ? Waits.ANSWER_MS : 0);
    } catch (UnavailableException | MisconfiguredException | LockerClosedException _) {
      route = null;
    }
    throw new NotOwnerException(name + "/" + number, route);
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

  private void join(WorkerOptions options, Partition.Work work) throws InterruptedException {
    var next = new Worker(engine, name, partitions, options, work);
    if (Thread.interrupted()) {
      throw new InterruptedException();
    }
    synchronized (this) {
      if (worker != null && !worker.hasEnded) {
        throw new IllegalStateException("the pool '" + name + "' already has a running worker");
      }
      worker = next;
    }
    next.run();
  }
}
