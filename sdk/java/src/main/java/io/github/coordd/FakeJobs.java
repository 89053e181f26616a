package io.github.coordd;

import java.util.HashMap;
import java.util.Map;

/** The finished runs of the jobs of a {@link FakeCluster}. Options are those of a command. */
final class FakeJobs {
  private static final long DEFAULT_KEEP_MS = 26 * 3_600_000L;

  /** A run, with the name of its mark if it has a tick, and otherwise with a period. */
  record Run(String name, long periodMs, long keepMs, long beganMs) {
    /** Returns null for a plain lock. */
    static Run of(Object job, Map<Object, Object> options, long now) {
      long keepMs = (Long) options.getOrDefault("KEEP", DEFAULT_KEEP_MS);
      if (options.get("PERIOD") instanceof Long periodMs) {
        long began = now - (Long) options.getOrDefault("AGE", 0L);
        return new Run(
            job.toString(), periodMs, keepMs, (Long) options.getOrDefault("BEGAN", began));
      }
      return options.containsKey("TICK")
          ? new Run(job + Job.SEPARATOR + options.get("TICK"), 0, keepMs, 0) : null;
    }

    boolean isTooOld(long now) {
      return periodMs > 0 && now - beganMs > keepMs + periodMs / 2;
    }
  }

  /** When the mark of each tick ends. */
  private final Map<String, Long> marks = new HashMap<>();

  /** The success that began last, for each job with a period. */
  private final Map<String, Run> successes = new HashMap<>();

  boolean isDone(Run run, long now) {
    if (run.periodMs == 0) {
      return marks.containsKey(run.name) && marks.get(run.name) > now;
    }
    Run last = successes.get(run.name);
    return last != null && last.beganMs > run.beganMs - run.periodMs / 2;
  }

  void mark(Run run, long now) {
    if (run.periodMs == 0) {
      marks.put(run.name, now + run.keepMs);
    } else {
      successes.merge(run.name, run, (last, next) -> next.beganMs > last.beganMs ? next : last);
    }
  }
}
