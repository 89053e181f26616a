package io.github.coordd;

import java.lang.System.Logger.Level;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/** The connections, holds and sessions of a {@link Locker}. They change only on its thread. */
final class Engine implements Loop.Owner {
  /** A node allows 10,000 waits on a connection, and learns of ended ones a little later. */
  private static final int MAX_WAITS = 8000;

  private static final System.Logger LOG = System.getLogger("coordd");

  final String clientName = Program.NAME;
  final Loop loop;
  final Nodes nodes;
  final Pipeline renewals;

  /** The first pipeline for acquires, which also opens all sessions. */
  final Pipeline opens;

  final Set<Hold> holds = new HashSet<>();
  final Set<Session> sessions = new HashSet<>();
  private final List<Pipeline> acquires = new ArrayList<>();
  private final Executor logger = new ThreadPoolExecutor(0, 1, 1, TimeUnit.SECONDS,
      new LinkedBlockingQueue<>(), work -> Loop.daemon(work, "coordd-log"));

  Engine(Settings settings, Clock clock) {
    loop = new Loop(clock, this);
    nodes = new Nodes(loop, settings, this::warn, () -> List.copyOf(sessions)
        .forEach(session -> session.lose("the client has moved to another cluster")));
    renewals = new Pipeline(this, true);
    opens = new Pipeline(this, false);
    acquires.add(opens);
  }

  /** Logs on another thread, because a handler may block. */
  void warn(String message) {
    try {
      logger.execute(() -> LOG.log(Level.WARNING, message));
    } catch (OutOfMemoryError expected) {
      // The message stays queued until a thread can be started.
    }
  }

  boolean isBusy() {
    return !holds.isEmpty() || !sessions.isEmpty();
  }

  Pipeline pipelineForWait() {
    for (Pipeline pipeline : acquires) {
      if (pipeline.waits.size() < MAX_WAITS) {
        return pipeline;
      }
    }
    acquires.add(new Pipeline(this, false));
    return acquires.get(acquires.size() - 1);
  }

  void onRenewalsConnected() {
    holds.forEach(Hold::tryToEnter);
  }

  void onRefused(NodeError error) {
    failAcquires(() -> new MisconfiguredException(
        "check the addresses, the login and TLS: " + error.getMessage()));
  }

  @Override
  public void flush() {
    renewals.flush();
    List.copyOf(acquires).forEach(Pipeline::flush);
  }

  /** Gives an unexpected error to the waiting callers. Running blocks keep their locks. */
  @Override
  public void recover(Throwable cause) {
    String message = "unexpected error in the package coordd: " + cause;
    warn(message);
    failAcquires(() -> (CoorddException) new CoorddException(message).initCause(cause));
    renewals.reset(new NodeError(message));
    acquires.forEach(pipeline -> pipeline.reset(new NodeError(message)));
  }

  private void failAcquires(Supplier<CoorddException> error) {
    List.copyOf(holds).forEach(hold -> hold.fail(error));
  }
}
