package io.github.coordd;

/** The result of {@link Locker#once(String, String, Locker.Work)}. */
public enum Outcome {
  /** This call has run the work, which succeeded. */
  RAN,

  /** The work of this tick or period has succeeded before. */
  ALREADY_DONE,

  /**
   * The run is not done, and the job's lock is taken. Its holder may work on another run, may
   * still fail, or may have crashed. Try again later if the run must not be missed.
   */
  RUNNING_ELSEWHERE
}
