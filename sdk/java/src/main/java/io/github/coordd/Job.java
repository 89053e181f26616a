package io.github.coordd;

import static io.github.coordd.Arguments.require;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** One run of a scheduled job, as the words that both of its requests carry. */
record Job(List<Object> words, boolean hasPeriod) {
  static final String SEPARATOR = "#once:";

  static Job ofTick(String name, String tick, LockOptions options) {
    require(!tick.isEmpty() && !tick.contains(SEPARATOR),
        "tick must not be empty or contain " + SEPARATOR);
    Arguments.checkName("NAME" + SEPARATOR + "TICK", name + SEPARATOR + tick);
    return new Job(words("TICK", tick, options), false);
  }

  static Job ofPeriod(Duration period, LockOptions options) {
    long ms = Clock.toMillis("period", period);
    require(ms >= 1000 && ms <= LockOptions.MAX_KEEP_MS, "period must be between 1 s and 400 days");
    return new Job(words("PERIOD", ms, options), true);
  }

  /** Without KEEP, the cluster chooses a default that its machine version supports. */
  private static List<Object> words(String kind, Object value, LockOptions options) {
    List<Object> words = new ArrayList<>(List.of(kind, value));
    words.addAll(options.keepMs > 0 ? List.of("KEEP", options.keepMs) : List.of());
    return words;
  }
}
