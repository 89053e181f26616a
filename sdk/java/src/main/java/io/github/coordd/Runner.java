package io.github.coordd;

import java.util.function.BooleanSupplier;

/**
 * Calls the load, the function and the save of one partition, on a thread of its own. Each of them
 * may be null.
 */
record Runner(Ownership ownership, WorkerOptions options, Partition.Work work,
    BooleanSupplier isLeaving) implements Runnable {
  private static final long FIRST_PAUSE_MS = 100;
  private static final long MAX_PAUSE_MS = 10_000;
  private static final long MAX_RECOVERY_MS = 120_000;
  private static final int FAILURES_TO_REPORT = 3;

  /** The caller has entered the ownership for it. */
  @Override
  public void run() {
    ownership.threads.put(Runner.class, Thread.currentThread());
    try {
      if (options.load != null
          && !repeat("the load", part -> ownership.setState(options.load.load(part)))) {
        return;
      }
      if (work != null && repeat("the work", work) && !isMovingAfter(0)
          && !isLeaving.getAsBoolean()) {
        Log.warnNow(
            "the work for '" + ownership.name + "' has returned early, and is not run again", null);
      }
      if (options.save != null) {
        awaitBlocks();
        if (!ownership.isLost(ownership.clock.exactNow())) {
          succeeds("the save", options.save);
        }
      }
    } finally {
      ownership.threads.remove(Runner.class);
      ownership.exit();
    }
  }

  /** Repeats a step until it succeeds. Returns false if the partition must move before that. */
  private boolean repeat(String what, Partition.Work step) {
    long pauseMs = FIRST_PAUSE_MS;
    long tookMs = 0;
    int failures = 0;
    for (long waitMs = 0; !isMovingAfter(waitMs); pauseMs = Math.min(2 * pauseMs, MAX_PAUSE_MS)) {
      long began = ownership.clock.now();
      // With a fixed time, a function that always fails after a long timeout would seem to recover.
      long recoveryMs = Math.clamp(2 * tookMs, MAX_PAUSE_MS, MAX_RECOVERY_MS);
      ownership.failingUntil = failures >= FAILURES_TO_REPORT ? began + recoveryMs : 0;
      if (succeeds(what, step)) {
        ownership.failingUntil = 0;
        return true;
      }
      tookMs = ownership.clock.now() - began;
      failures = tookMs > recoveryMs ? 1 : failures + 1;
      ownership.failingUntil = failures >= FAILURES_TO_REPORT ? Loop.NEVER : 0;
      pauseMs = tookMs > MAX_PAUSE_MS ? FIRST_PAUSE_MS : pauseMs;
      waitMs = Timeout.jitter(pauseMs);
    }
    return false;
  }

  private boolean succeeds(String what, Partition.Work step) {
    try {
      step.run(new Partition(ownership, false));
      return true;
    } catch (Throwable e) { // An error must not leave the partition owned and without its work.
      if (!(e instanceof LockLostException && ownership.isLost(ownership.clock.now()))) {
        Log.warnNow(what + " for '" + ownership.name + "' has failed", e);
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

  private void awaitBlocks() {
    while (true) {
      try {
        ownership.awaitOtherUsers();
        return;
      } catch (InterruptedException _) {
        // Only the work can have interrupted this thread.
      }
    }
  }
}
