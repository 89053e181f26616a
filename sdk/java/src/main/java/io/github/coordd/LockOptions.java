package io.github.coordd;

import java.nio.charset.StandardCharsets;
import java.time.Duration;

/** The options of an acquire. They are immutable, so each method returns a changed copy. */
public final class LockOptions {
  static final long MAX_KEEP_MS = 400 * Clock.DAY_MS;

  final long ttlMs;
  final boolean shared;
  final long atLeastMs;
  final String meta;

  /** These three are 0 unless they are set. */
  final long maxHoldMs;

  final long keepMs;
  final int weight;

  private LockOptions(long ttlMs, boolean shared, long atLeastMs, long maxHoldMs, String meta,
      long keepMs, int weight) {
    this.ttlMs = ttlMs;
    this.shared = shared;
    this.atLeastMs = atLeastMs;
    this.maxHoldMs = maxHoldMs;
    this.meta = meta;
    this.keepMs = keepMs;
    this.weight = weight;
  }

  /**
   * Returns the default options.
   *
   * @return the options of an exclusive lock with a TTL of 30 s
   */
  public static LockOptions defaults() {
    return new LockOptions(30_000, false, 0, 0, "", 0, 0);
  }

  /**
   * Sets how long the lock stays taken after its holder has crashed. The TTL does not limit the
   * work, because the lock is renewed in the background.
   *
   * @param ttl from 500 ms to one day
   * @return the changed options
   * @throws IllegalArgumentException if the TTL is out of range
   */
  public LockOptions withTtl(Duration ttl) {
    long ms = upToOneDay("ttl", ttl, 500);
    return new LockOptions(ms, shared, atLeastMs, maxHoldMs, meta, keepMs, weight);
  }

  /**
   * Selects a shared lock, which many readers can hold together. A permit or a lock of several
   * names cannot be shared.
   *
   * @param shared false for an exclusive lock
   * @return the changed options
   */
  public LockOptions withShared(boolean shared) {
    return new LockOptions(ttlMs, shared, atLeastMs, maxHoldMs, meta, keepMs, weight);
  }

  /**
   * Keeps the lock taken for some time after the grant, even after a release or a crash. That also
   * blocks a retry of failed work, so use {@link Locker#once} for jobs that are retried.
   *
   * @param atLeast from zero to one day, and no longer than {@link #withMaxHold}
   * @return the changed options
   * @throws IllegalArgumentException if the time is out of range
   */
  public LockOptions withAtLeast(Duration atLeast) {
    long ms = upToOneDay("atLeast", atLeast, 0);
    return new LockOptions(ttlMs, shared, ms, maxHoldMs, meta, keepMs, weight);
  }

  /**
   * Frees the lock this long after the grant, even if the work hangs. The holder loses the lock
   * before that, to allow for the drift of clocks, so leave the work a generous margin.
   *
   * @param maxHold from 500 ms to one day. By default, there is no limit.
   * @return the changed options
   * @throws IllegalArgumentException if the time is out of range
   */
  public LockOptions withMaxHold(Duration maxHold) {
    long ms = upToOneDay("maxHold", maxHold, 500);
    return new LockOptions(ttlMs, shared, atLeastMs, ms, meta, keepMs, weight);
  }

  /**
   * Publishes a value with the hold, such as a leader's address, which {@link Locker#holder} reads.
   *
   * @param meta up to 1,024 bytes in UTF-8
   * @return the changed options
   * @throws IllegalArgumentException if the text is too long
   */
  public LockOptions withMeta(String meta) {
    Arguments.require(meta.getBytes(StandardCharsets.UTF_8).length <= 1024,
        "meta must have at most 1024 bytes");
    return new LockOptions(ttlMs, shared, atLeastMs, maxHoldMs, meta, keepMs, weight);
  }

  /**
   * Sets how long {@link Locker#once} remembers a finished tick, or how long after its period
   * {@link Locker#oncePer} remembers a success. Locks and permits refuse this option.
   *
   * @param keep from 500 ms to 400 days. The default is 26 hours.
   * @return the changed options
   * @throws IllegalArgumentException if the time is out of range
   */
  public LockOptions withKeep(Duration keep) {
    long ms = Clock.toMillis("keep", keep);
    Arguments.require(ms >= 500 && ms <= MAX_KEEP_MS, "keep must be between 500 ms and 400 days");
    return new LockOptions(ttlMs, shared, atLeastMs, maxHoldMs, meta, ms, weight);
  }

  /**
   * Takes several permits of a semaphore together. Only a permit accepts this option.
   *
   * @param weight from 1, which is the default, to the limit of the semaphore
   * @return the changed options
   * @throws IllegalArgumentException if the weight is below 1
   */
  public LockOptions withWeight(int weight) {
    Arguments.require(weight >= 1, "weight must be from 1 to the limit");
    return new LockOptions(ttlMs, shared, atLeastMs, maxHoldMs, meta, keepMs, weight);
  }

  LockOptions withoutKeep() {
    return new LockOptions(ttlMs, shared, atLeastMs, maxHoldMs, meta, 0, weight);
  }

  private static long upToOneDay(String what, Duration duration, long minMs) {
    long ms = Clock.toMillis(what, duration);
    if (ms < minMs || ms > Clock.DAY_MS) {
      throw new IllegalArgumentException(what + " must be between " + minMs + " ms and one day");
    }
    return ms;
  }
}
