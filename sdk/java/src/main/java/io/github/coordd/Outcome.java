package io.github.coordd;

/** The result of {@link Locker#once(String, String, Locker.Work)}. */
public enum Outcome {
  /** This call has run the work, which succeeded. */
  RAN,

  /** The work of this tick has succeeded before. */
  ALREADY_DONE,

  /**
   * The tick is not done, and the job's lock is taken. Its holder may work on another tick, may
   * still fail, or may have crashed. Try again later if the tick must not be missed.
   */
  RUNNING_ELSEWHERE
}
