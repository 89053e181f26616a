package io.github.coordd;

import java.util.concurrent.ThreadLocalRandom;

/** How long to wait for a node, which follows the recent waits, and the pauses of retries. */
final class Timeout {
  private static final long MIN_MS = 1000;
  private static final long MAX_MS = 8000;
  private static final double HALF_LIFE_MS = 5000;

  private final Clock clock;
  private long peakMs;
  private long peakAt;

  Timeout(Clock clock) {
    this.clock = clock;
  }

  int currentMs() {
    return (int) Math.max(MIN_MS, peakMs * Math.pow(0.5, (clock.now() - peakAt) / HALF_LIFE_MS));
  }

  /** Records a wait for a node, whether it was answered or not. */
  void observe(long waitedMs) {
    if (2 * waitedMs > MIN_MS && 2 * waitedMs > currentMs()) {
      peakMs = Math.min(2 * waitedMs, MAX_MS);
      peakAt = clock.now();
    }
  }

  /** Returns the pause after a number of consecutive failures, which is at least 1. */
  static long pauseAfter(int failures) {
    return jitter(Math.min(50L << Math.min(failures - 1, 5), 1000));
  }

  static long jitter(long ms) {
    return ThreadLocalRandom.current().nextLong(ms / 2, ms + 1);
  }
}
