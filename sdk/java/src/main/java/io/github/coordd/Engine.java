package io.github.coordd;

import java.lang.System.Logger.Level;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** The connections, holds and sessions of a {@link Locker}. They change only on its thread. */
final class Engine implements Loop.Owner {
  static final System.Logger LOG = System.getLogger("coordd");

  private static final long IDLE_MS = 30_000;

  /** A node allows 10,000 waits on a connection, and learns of ended ones a little later. */
  int maxWaits = 8000;

  /** It replaces the nodes of a {@link FakeLocker}, and is otherwise null. */
  FakeCluster fake;

  volatile boolean isClosed;

  final String clientName = Program.NAME;
  final Loop loop;
  final Nodes nodes;
  final Events events;
  final Pipeline renewals;

  /** The first pipeline for acquires, which also opens all sessions. */
  final Pipeline opens;

  final Set<Hold> holds = new HashSet<>();
  final Set<Session> sessions = new HashSet<>();
  final Set<Query> queries = new HashSet<>();
  private final List<Pipeline> acquires = new ArrayList<>();
  private final Executor logger = Loop.serialExecutor("coordd-log", Integer.MAX_VALUE);

  /** The hook may be null. */
  Engine(Settings settings, Clock clock, Consumer<Event> hook) {
    loop = new Loop(clock, this);
    events = new Events(this, hook);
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

  /** Ends the calls that have entered no block, and waits for their closes. Callers use it. */
  void close() {
    isClosed = true;
    long until = loop.clock.now() + Hold.RELEASE_MS;
    List<Hold> ending = new ArrayList<>();
    var begun = new CountDownLatch(1);
    loop.post(() -> {
      holds.stream().filter(hold -> !hold.isInBlock() && !hold.claim.isMark()).forEach(ending::add);
      ending.forEach(hold -> hold.fail(LockerClosedException::new));
      List.copyOf(queries).forEach(query -> query.fail(LockerClosedException::new));
      begun.countDown();
    });
    Waits.uninterruptibly(begun, Hold.RELEASE_MS);
    if (begun.getCount() == 0) {
      ending.forEach(hold -> Waits.uninterruptibly(hold.ended, until - loop.clock.now()));
    }
  }

  /** Returns how long a connection, and with it the thread, outlasts its last use. */
  long idleMs() {
    return isClosed || fake != null ? 0 : IDLE_MS;
  }

  /** Says why a request on a pipeline has got no answer. */
  String problem(Pipeline pipeline) {
    String problem = pipeline.problem.isEmpty() ? renewals.problem : pipeline.problem;
    return problem.isEmpty() ? "no node has answered in time" : problem;
  }

  boolean isBusy() {
    return !holds.isEmpty() || !sessions.isEmpty();
  }

  Pipeline pipelineForWait() {
    for (Pipeline pipeline : acquires) {
      if (pipeline.acquires < maxWaits) {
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
    List.copyOf(queries).forEach(query -> query.fail(error));
  }
}
