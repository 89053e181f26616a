package io.github.coordd;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;

/**
 * Counts milliseconds, including those in which the machine is suspended.
 *
 * <p>{@link System#nanoTime} stops during a suspension, so this clock adds whatever a coarser
 * reference gains on it. The reference is /proc/uptime. Other systems have only the wall clock,
 * whose forward jumps look like suspensions: they can end a hold early, but never late.
 */
final class Clock {
  static final long DAY_MS = 86_400_000;

  /** How much of a suspension a reading can miss. */
  static final long RESOLUTION_MS = 20;

  static final Clock SYSTEM = system("/proc/uptime");

  private final LongSupplier monotonic;
  private final LongSupplier reference;
  private final boolean jumpsBack;
  private volatile long offset;
  private volatile long suspended;
  private volatile long readAt;

  Clock(LongSupplier monotonic, LongSupplier reference, boolean jumpsBack) {
    this.monotonic = monotonic;
    this.reference = reference;
    this.jumpsBack = jumpsBack;
    offset = reference.getAsLong() - monotonic.getAsLong();
  }

  static Clock system(String uptimePath) {
    long start = System.nanoTime();
    LongSupplier monotonic = () -> (System.nanoTime() - start) / 1_000_000;
    try {
      var shared = new RandomAccessFile(uptimePath, "r"); // An interrupt would close a FileChannel.
      var lock = new ReentrantLock();
      if (readUptime(shared) != 0) {
        return new Clock(monotonic, () -> readUptime(uptimePath, shared, lock), false);
      }
      shared.close();
    } catch (IOException _) {
      // This system is not Linux.
    }
    return new Clock(monotonic, System::currentTimeMillis, true);
  }

  /** No thread waits for the shared file, unless the process has run out of file descriptors. */
  private static long readUptime(String path, RandomAccessFile shared, ReentrantLock lock) {
    if (!lock.tryLock()) {
      try (var file = new RandomAccessFile(path, "r")) {
        return readUptime(file);
      } catch (IOException _) {
        lock.lock();
      }
    }
    try {
      return readUptime(shared);
    } finally {
      lock.unlock();
    }
  }

  /** Returns 0 if the file cannot be read. A later reading then counts the suspension. */
  private static long readUptime(RandomAccessFile file) {
    try {
      var line = new byte[64];
      file.seek(0);
      String text = new String(line, 0, Math.max(0, file.read(line)), StandardCharsets.US_ASCII);
      return Math.round(Double.parseDouble(text.split(" ")[0]) * 1000);
    } catch (IOException | NumberFormatException _) {
      return 0;
    }
  }

  /** Returns a time for timers, which may lack a suspension that ended in the last 100 ms. */
  long now() {
    long time = monotonic.getAsLong();
    return time - readAt < 100 ? time + suspended : exactNow();
  }

  /** Returns a time for deadlines. It rarely locks, so renewals do not queue behind callers. */
  long exactNow() {
    // The two readings bound the offset, even if the thread is paused between them.
    long before = monotonic.getAsLong();
    readAt = before;
    long coarse = reference.getAsLong();
    long after = monotonic.getAsLong();
    if (coarse - after > offset) {
      moveOffset(coarse - after);
    } else if (jumpsBack && coarse - before + RESOLUTION_MS < offset) {
      offset = coarse - before;
    }
    return after + suspended;
  }

  private synchronized void moveOffset(long atLeast) {
    long gained = atLeast - offset;
    if (gained > 0) {
      suspended += gained;
      offset = atLeast;
    }
  }

  /** Rounds up to milliseconds, and to at most a century so that sums cannot overflow. */
  static long toMillis(String what, Duration duration) {
    if (duration.isNegative()) {
      throw new IllegalArgumentException(what + " must not be negative");
    }
    long century = 36_500 * DAY_MS;
    return duration.getSeconds() > century / 1000
        ? century : duration.plusNanos(999_999).toMillis();
  }
}
