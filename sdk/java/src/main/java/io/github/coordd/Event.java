package io.github.coordd;

import java.time.Duration;
import java.util.List;

/**
 * What the {@linkplain Locker.Builder#onEvent hook} of a {@link Locker} learns about a lock or a
 * permit. Each grant is followed by exactly one loss or release.
 *
 * @param kind what has happened
 * @param names the sorted names of the lock
 * @param duration the wait for a grant or a refusal, and the time held for a loss or a release
 * @param error the reason for a refusal or a loss, and otherwise null
 */
public record Event(Kind kind, List<String> names, Duration duration, CoorddException error) {
  /** The kinds of events. */
  public enum Kind {
    /** An acquire has succeeded. */
    GRANTED,

    /** An acquire has failed with a {@link CoorddException}. */
    REFUSED,

    /** A hold was lost. This is reported when it happens, and also after {@link Held#done}. */
    LOST,

    /** A hold that was not lost has been closed. */
    RELEASED
  }
}
