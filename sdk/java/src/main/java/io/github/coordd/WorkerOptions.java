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

  /** It is null without a check. */
  final Callable<Boolean> healthy;

  private WorkerOptions(String id, String address, long ttlMs, Callable<Boolean> healthy) {
    this.id = id;
    this.address = address;
    this.ttlMs = ttlMs;
    this.healthy = healthy;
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
    return new WorkerOptions(id, "", 10_000, null);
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
    return new WorkerOptions(id, address, ttlMs, healthy);
  }

  /**
   * Sets how long the partitions of a worker that has crashed wait for their next owner.
   *
   * @param ttl from 500 ms to one day
   * @return the changed options
   * @throws IllegalArgumentException if the TTL is out of range
   */
  public WorkerOptions withTtl(Duration ttl) {
    return new WorkerOptions(id, address, LockOptions.defaults().withTtl(ttl).ttlMs, healthy);
  }

  /**
   * Sets a health check, which runs every 2 s on a virtual thread. The cluster moves the partitions
   * of an unhealthy worker to others, unless too few healthy ones would remain.
   *
   * @param healthy returns true if the worker can do its work. A check that throws is unhealthy. So
   *     is one that takes 5 s, and it is interrupted then.
   * @return the changed options
   */
  public WorkerOptions withHealthy(Callable<Boolean> healthy) {
    return new WorkerOptions(id, address, ttlMs, Objects.requireNonNull(healthy, "healthy"));
  }
}
