package io.github.coordd;

import java.lang.System.Logger.Level;

/** Calls the function of one partition until it must move. It runs on a thread of its own. */
record Runner(Ownership ownership, Partition.Work work) implements Runnable {
  private static final long FIRST_PAUSE_MS = 100;
  private static final long MAX_PAUSE_MS = 10_000;
  private static final long MAX_RECOVERY_MS = 120_000;
  private static final int FAILURES_TO_REPORT = 3;

  /** The caller has entered the ownership for it. */
  @Override
  public void run() {
    try {
      repeat();
    } finally {
      ownership.exit();
    }
  }

  private void repeat() {
    long pauseMs = FIRST_PAUSE_MS;
    long tookMs = 0;
    int failures = 0;
    for (long waitMs = 0; !isMovingAfter(waitMs); pauseMs = Math.min(2 * pauseMs, MAX_PAUSE_MS)) {
      long began = ownership.clock.now();
      // With a fixed time, a function that always fails after a long timeout would seem to recover.
      long recoveryMs = Math.clamp(2 * tookMs, MAX_PAUSE_MS, MAX_RECOVERY_MS);
      ownership.failingUntil = failures >= FAILURES_TO_REPORT ? began + recoveryMs : 0;
      if (succeeds()) {
        ownership.failingUntil = 0;
        return;
      }
      tookMs = ownership.clock.now() - began;
      failures = tookMs > recoveryMs ? 1 : failures + 1;
      ownership.failingUntil = failures >= FAILURES_TO_REPORT ? Loop.NEVER : 0;
      pauseMs = tookMs > MAX_PAUSE_MS ? FIRST_PAUSE_MS : pauseMs;
      waitMs = Timeout.jitter(pauseMs);
    }
  }

  private boolean succeeds() {
    try {
      work.run(new Partition(ownership, false));
      if (!isMovingAfter(0)) {
        Log.LOGGER.log(Level.WARNING,
            "the work for '" + ownership.name + "' has returned early, and is not run again");
      }
      return true;
    } catch (Throwable e) { // An error must not leave the partition owned and without its work.
      if (!(e instanceof LockLostException && ownership.isLost(ownership.clock.now()))) {
        Log.LOGGER.log(Level.WARNING, "the work for '" + ownership.name + "' has failed", e);
      }
      return false;
    }
  }

  private boolean isMovingAfter(long waitMs) {
    while (true) {
      try {
        return ownership.waitMoving(waitMs);
      } catch (InterruptedException _) {
        // Only the work can have interrupted this thread.
      }
    }
  }
}
