package io.github.coordd;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.Callable;

/** The options of {@link Pool#run}. They are immutable, so each method returns a changed copy. */
public final class WorkerOptions {
  final String id;
  final String address;
  final long ttlMs;

  /** These three are null unless they are given. */
  final Callable<Boolean> healthy;

  final Partition.Load load;
  final Partition.Work save;

  private WorkerOptions(String id, String address, long ttlMs, Callable<Boolean> healthy,
      Partition.Load load, Partition.Work save) {
    this.id = id;
    this.address = address;
    this.ttlMs = ttlMs;
    this.healthy = healthy;
    this.load = load;
    this.save = save;
  }

  /**
   * Returns the options of a worker without an address or a health check, with a TTL of 10 s.
   *
   * @param id 1 to 128 bytes in UTF-8. A worker waits while another process uses its ID.
   * @return the options
   * @throws IllegalArgumentException if the ID is empty or too long
   */
  public static WorkerOptions of(String id) {
    Arguments.require(!id.isEmpty() && id.getBytes(UTF_8).length <= 128,
        "id must have 1 to 128 bytes");
    return new WorkerOptions(id, "", 10_000, null, null, null);
  }

  /**
   * Publishes where routers reach this worker.
   *
   * @param address up to 256 bytes in UTF-8
   * @return the changed options
   * @throws IllegalArgumentException if the address is too long
   */
  public WorkerOptions withAddress(String address) {
    Arguments.require(address.getBytes(UTF_8).length <= 256, "address must have at most 256 bytes");
    return new WorkerOptions(id, address, ttlMs, healthy, load, save);
  }

  /**
   * Sets how long the partitions of a worker that has crashed wait for their next owner.
   *
   * @param ttl from 500 ms to one day
   * @return the changed options
   * @throws IllegalArgumentException if the TTL is out of range
   */
  public WorkerOptions withTtl(Duration ttl) {
    long ms = LockOptions.defaults().withTtl(ttl).ttlMs;
    return new WorkerOptions(id, address, ms, healthy, load, save);
  }

  /**
   * Sets a health check, which runs every 2 s on a thread of its own. The cluster moves the
   * partitions of an unhealthy worker to others, unless too few healthy ones would remain. Give the
   * check its own connection, so that it does not wait behind the work.
   *
   * @param healthy returns true if the worker can do its work. A check that throws is unhealthy. So
   *     is one that takes 5 s, which is then interrupted and abandoned. While three abandoned calls
   *     are running, no further one starts.
   * @return the changed options
   */
  public WorkerOptions withHealthy(Callable<Boolean> healthy) {
    Objects.requireNonNull(healthy, "healthy");
    return new WorkerOptions(id, address, ttlMs, healthy, load, save);
  }

  /**
   * Sets what prepares a partition, before its function and before any block of {@code serve}. A
   * load that fails is repeated, as a function is, until the partition must move.
   *
   * @param load returns the {@linkplain Partition#state state} of the partition
   * @return the changed options
   */
  public WorkerOptions withLoad(Partition.Load load) {
    Objects.requireNonNull(load, "load");
    return new WorkerOptions(id, address, ttlMs, healthy, load, save);
  }

  /**
   * Sets what runs once at a move, after the partition's function and all its blocks have ended.
   * The token is still valid then. It does not run after a loss, or if the load has not succeeded.
   *
   * @param save stores the state. If it fails, that is logged, and the partition moves anyway.
   * @return the changed options
   */
  public WorkerOptions withSave(Partition.Work save) {
    Objects.requireNonNull(save, "save");
    return new WorkerOptions(id, address, ttlMs, healthy, load, save);
  }
}
