package io.github.coordd;

import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.List;

/** One call of {@link Locker#once}. It runs on the caller's thread. */
final class Once {
  private static final String SEPARATOR = "#once:";

  /** The public {@link Locker.Work}, which this class cannot name without a cycle. */
  interface Job<E extends Exception> {
    void run(Held held) throws E, InterruptedException;
  }

  private final Engine engine;
  private final Spares spares;
  private final Claim job;
  private final String markName;
  private final Claim mark;

  Once(Engine engine, Spares spares, String name, String tick, Duration wait, LockOptions options) {
    Arguments.require(!tick.isEmpty() && !tick.contains(SEPARATOR),
        "tick must not be empty or contain " + SEPARATOR);
    Arguments.require(!options.shared && options.atLeastMs == 0,
        "once does not accept the options shared and atLeast");
    this.engine = engine;
    this.spares = spares;
    job = Claim.lock(List.of(name), wait, options.withoutKeep());
    markName = name + SEPARATOR + tick;
    Arguments.checkName("NAME" + SEPARATOR + "TICK", markName);
    mark = Claim.mark(markName, options.keepMs == 0 ? Clock.DAY_MS : options.keepMs, options);
  }

  <E extends Exception> Outcome run(Job<E> work) throws E, InterruptedException {
    if (isMarked()) {
      return Outcome.ALREADY_DONE;
    }
    Block block;
    try {
      block = new Acquire(engine, spares, job).run();
    } catch (LockBusyException _) {
      return isMarked() ? Outcome.ALREADY_DONE : Outcome.RUNNING_ELSEWHERE;
    }
    try (var held = new Held(block)) {
      if (isMarked()) { // Another runner has finished since the first reading.
        held.done();
        return Outcome.ALREADY_DONE;
      }
      block.endIfLost();
      work.run(held);
      block.endIfLost();
      held.done();
      setMark();
      return Outcome.RAN;
    }
  }

  private boolean isMarked() throws InterruptedException {
    return !Query.isFree(engine, markName);
  }

  /** It throws nothing, because an error would make the caller repeat finished work. */
  private void setMark() {
    new Marker(engine, mark).run().ifPresent(error -> Log.LOGGER.log(Level.WARNING,
        "the work has finished, but may run again, because the mark " + mark.label()
            + " could not be set: " + error.getMessage()));
  }
}
