package io.github.coordd;

import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/** How callers wait for the engine. Each wait has a limit of its own, in case the engine fails. */
final class Waits {
  /** How long the end of a block, and then an exit, wait for a close. */
  static final long RELEASE_MS = 2000;

  /** The time for an answer after the wait has ended, which covers a failover. */
  static final long ANSWER_MS = 5000;

  /** The engine needs up to 7 s after the end of a wait. */
  private static final int GRACE_SECONDS = 10;

  private Waits() {}

  /** Reports whether the engine has delivered the result of a request with this wait. */
  static boolean forResult(CountDownLatch result, long waitMs) throws InterruptedException {
    boolean hasResult = result.await(waitMs, TimeUnit.MILLISECONDS);
    // A pause of the process uses up only one step, so the engine keeps its time to ask.
    for (int step = 0; step < GRACE_SECONDS && !hasResult; step++) {
      hasResult = result.await(1, TimeUnit.SECONDS);
    }
    return hasResult;
  }

  /** Is like {@link #forResult}, but an interrupt does not end it, and stays set. */
  static boolean forResultUninterruptibly(CountDownLatch result, long waitMs) {
    boolean hasResult = uninterruptibly(result, waitMs);
    for (int step = 0; step < GRACE_SECONDS && !hasResult; step++) {
      hasResult = uninterruptibly(result, 1000);
    }
    return hasResult;
  }

  /** The engine survives errors, so the likely cause is one that a later attempt may not have. */
  static UnavailableException noResult() {
    return new UnavailableException(
        "the thread of the Locker has not answered in time; the process may be short of CPU");
  }

  /** Reports whether the latch is open. An interrupt does not end this wait, and stays set. */
  static boolean uninterruptibly(CountDownLatch latch, long ms) {
    long end = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(ms);
    boolean isInterrupted = false;
    for (boolean isWaiting = true; isWaiting; ) {
      try {
        latch.await(end - System.nanoTime(), TimeUnit.NANOSECONDS);
        isWaiting = false;
      } catch (InterruptedException _) {
        isInterrupted = true;
      }
    }
    if (isInterrupted) {
      Thread.currentThread().interrupt();
    }
    return latch.getCount() == 0;
  }
}
