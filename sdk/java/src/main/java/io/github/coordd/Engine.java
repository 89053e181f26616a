package io.github.coordd;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.function.Consumer;
import java.util.function.Function;

/** The calls and the pipelines of a {@link Locker}. They change only on its thread. */
final class Engine implements Loop.Owner, Pipeline.Owner {
  static final String OVERLOADED =
      "this Locker has too many calls; make fewer calls at once, or give them a longer wait";

  /** A node allows 10,000 on a connection, and learns of ended ones a little later. */
  int maxSubscriptions = 8000;

  volatile boolean isClosed;

  final String clientName = Program.NAME;
  final Log log = new Log();
  final Clock clock;
  final Loop loop;
  final Events events;
  final Connector connector;

  /** The pipeline for renewals and closes. */
  final Pipeline renewals;

  /** The first pipeline for acquires, which also carries all opens and reads. */
  final Pipeline opens;

  /** The sessions that have been opened and are not closed yet. */
  final Set<String> sessionIds = new HashSet<>();

  private final List<Pipeline> acquires = new ArrayList<>();
  private final Set<Call> calls = new HashSet<>();
  private int callsThatNeedRenewals;

  /** The hook may be null. */
  Engine(Clock clock, Consumer<Event> hook, Function<Engine, Connector> newConnector) {
    this.clock = clock;
    loop = new Loop(clock, this);
    events = new Events(clock, log, hook);
    connector = newConnector.apply(this);
    renewals = new Pipeline(loop, connector, this, true);
    opens = new Pipeline(loop, connector, this, false);
    acquires.add(opens);
  }

  void add(Call call) {
    if (calls.add(call) && call.needsRenewals()) {
      callsThatNeedRenewals++;
    }
  }

  void remove(Call call) {
    if (calls.remove(call) && call.needsRenewals()) {
      callsThatNeedRenewals--;
    }
  }

  /** The action may add and remove calls. */
  void forEachCall(Consumer<Call> action) {
    List.copyOf(calls).forEach(action);
  }

  /** Tells the calls that the Locker is closed, and gives them time to end. Callers use it. */
  void close() {
    isClosed = true;
    long until = clock.now() + Waits.RELEASE_MS;
    List<CountDownLatch> ending = new ArrayList<>();
    var told = new CountDownLatch(1);
    loop.post(() -> {
      forEachCall(call -> call.onLockerClosed(ending::add));
      told.countDown();
    });
    if (Waits.uninterruptibly(told, Waits.RELEASE_MS)) {
      ending.forEach(ended -> Waits.uninterruptibly(ended, until - clock.now()));
    }
  }

  /** Returns a pipeline for acquires that has room for another subscription. */
  Pipeline pipelineWithRoom() {
    for (Pipeline pipeline : acquires) {
      if (pipeline.reservedSubscriptions < maxSubscriptions) {
        return pipeline;
      }
    }
    acquires.add(new Pipeline(loop, connector, this, false));
    return acquires.getLast();
  }

  /** Says why a request on a pipeline has got no answer. It must not have been withdrawn yet. */
  String problem(Pipeline pipeline, Request request) {
    long queuedAt = pipeline.queuedAt(request);
    boolean isHeldBack = request.kind() == Request.Kind.OPEN && holdsOpensBack();
    if (pipeline.hasWorkedSince(queuedAt) || isHeldBack && renewals.hasWorkedSince(queuedAt)) {
      return OVERLOADED;
    }
    String problem = pipeline.problem.isEmpty() ? renewals.problem : pipeline.problem;
    return problem.isEmpty() ? "no node has answered in time" : problem;
  }

  /** Ends the pauses between attempts to connect, because the next one may succeed. */
  void retryNow() {
    renewals.retryNow();
    acquires.forEach(Pipeline::retryNow);
  }

  @Override
  public boolean needsRenewals() {
    return callsThatNeedRenewals > 0;
  }

  /** The Locker takes on no session while it is behind with those that it has. */
  @Override
  public boolean holdsOpensBack() {
    return renewals.queued(Request.Kind.RENEWAL) > Pipeline.MAX_BATCH;
  }

  @Override
  public long idleMs() {
    return isClosed ? 0 : connector.idleMs();
  }

  @Override
  public void onRenewalsConnected() {
    forEachCall(Call::onRenewalsConnected);
  }

  @Override
  public void onRefused(NodeError error) {
    String message = "check the addresses, the login and TLS: " + error.getMessage();
    forEachCall(call -> call.fail(() -> new MisconfiguredException(message)));
  }

  @Override
  public void flush() {
    renewals.flush();
    List.copyOf(acquires).forEach(Pipeline::flush);
  }

  @Override
  public void recover(Throwable cause) {
    String message = "unexpected error in the package coordd: " + cause;
    log.warn(message);
    forEachCall(
        call -> call.fail(() -> (CoorddException) new CoorddException(message).initCause(cause)));
    renewals.reset(new NodeError(message));
    acquires.forEach(pipeline -> pipeline.reset(new NodeError(message)));
  }
}
