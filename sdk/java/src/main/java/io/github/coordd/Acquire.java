package io.github.coordd;

import io.github.coordd.Resp.Push;
import io.github.coordd.Resp.ReplyError;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * One acquire, which ends with an error or a {@link Block}. Callers use {@link #run}. The other
 * methods run on the engine's thread.
 */
final class Acquire implements Call, Session.Owner, Pipeline.Subscriber {
  private static final long REFUSED_AWAIT_PAUSE_MS = 1000;
  private static final int MAX_RENEWALS_BEFORE_WORK = 3;
  private static final Set<String> RESTART_CODES = Set.of("NOSESSION", "CANCELLED", "NOTHELD");

  /** An acquire that loses its session returns to OPENING. */
  private enum State {
    OPENING, // It waits for a session, or pauses before it asks for one.
    ACQUIRING, // It asks for the lock.
    WAITING, // It has a place in the queue.
    GRANTED, // It needs a renewal, or the connection for renewals.
    CLOSING, // It has failed, and waits for the close of its session.
    ENDED
  }

  /** Whether the node will push the end of the wait, and otherwise how to ask for that. */
  private enum Subscription {
    ACTIVE,
    NEEDS_ACQUIRE,
    NEEDS_AWAIT // A quota has refused to repeat the acquire.
  }

  private final Engine engine;
  private final Spares spares;
  private final Claim claim;
  private final Clock clock;
  private final long beganAt;
  private final long waitUntil;
  private final CountDownLatch hasResult = new CountDownLatch(1);

  /** The session is closed. A block takes this over with the session. */
  private final CountDownLatch closed = new CountDownLatch(1);

  private State state = State.OPENING;
  private Subscription subscription = Subscription.NEEDS_ACQUIRE;

  /** It ends the wait, then the time for an answer, and then that for the close. */
  private Loop.Timer timer;

  private Loop.Timer retry;
  private Pipeline pipeline;
  private Session session;
  private boolean hasSpare;

  /** The Locker is busy, so the end of the block will open a spare session. */
  private boolean leavesSpare;

  /** The command whose reply is expected. */
  private List<Object> expected;

  private String waiter = "";

  /** The session has had a place in the queue, which only a further acquire or its close ends. */
  private boolean hasPlace;

  private boolean isWaitOver;
  private long answerUntil;
  private long token;
  private long beganMs;
  private int restarts;
  private int lateRenewals;

  /** The result is one of these two, or neither if the run of a job is done. */
  private Block block;

  private Supplier<CoorddException> error;
  private Runnable onResult = () -> {};

  Acquire(Engine engine, Spares spares, Claim claim) {
    this.engine = engine;
    this.spares = spares;
    this.claim = claim;
    clock = engine.clock;
    beganAt = claim.job() == null ? clock.now() : clock.exactNow();
    waitUntil = beganAt + claim.waitMs();
  }

  /**
   * Waits for the block, or returns null if the run of a job is done. If it throws, no lock and no
   * place in the queue remain.
   */
  Block run() throws InterruptedException {
    if (Thread.interrupted()) {
      throw new InterruptedException();
    }
    engine.loop.post(this::start);
    try {
      if (!Waits.forResult(hasResult, claim.waitMs())) {
        engine.loop.post(() -> {
          fail(Waits::noResult); // for the hook
          abandon();
        });
        throw Waits.noResult();
      }
    } catch (InterruptedException e) {
      engine.loop.post(this::abandon);
      Waits.uninterruptibly(closed, Waits.RELEASE_MS);
      throw e;
    }
    if (error != null) {
      throw error.get();
    }
    if (block != null) {
      block.endIfLost(); // This thread may have been paused since the grant.
    }
    return block;
  }

  /** Starts the acquire of a lock without a waiting thread. The functions get the result. */
  void start(Consumer<Block> onGranted, Consumer<CoorddException> onFailed) {
    onResult = () -> {
      if (block != null) {
        onGranted.accept(block);
      } else {
        onFailed.accept(error.get());
      }
    };
    start();
  }

  void start() {
    timer = engine.loop.new Timer(this::onTimer);
    retry = engine.loop.new Timer(this::onRetry);
    pipeline = engine.opens;
    engine.add(this);
    if (engine.isClosed) {
      fail(LockerClosedException::new);
      return;
    }
    timer.set(waitUntil);
    session = spares.take(claim.options().ttlMs, this);
    hasSpare = session != null;
    leavesSpare = hasSpare || spares.followsBlock(claim.options().ttlMs);
    if (!hasSpare) {
      open();
    } else if (!session.isOpening()) {
      onOpened();
    }
  }

  @Override
  public boolean needsRenewals() {
    return true;
  }

  @Override
  public void fail(Supplier<CoorddException> failure) {
    if (isUndecided()) {
      error = failure;
      engine.events.report(Event.Kind.REFUSED, claim, beganAt, failure);
      close();
    }
  }

  @Override
  public void onLockerClosed(Consumer<CountDownLatch> awaited) {
    fail(LockerClosedException::new);
    awaited.accept(hasResult);
  }

  @Override
  public void onRenewalsConnected() {
    tryToEnter();
  }

  @Override
  public long openDeadline() {
    return isWaitOver ? answerUntil : Math.max(waitUntil, clock.now()) + Waits.ANSWER_MS;
  }

  @Override
  public void onOpenDropped() {
    onOpenFailed(() -> unavailable(Engine.OVERLOADED));
  }

  @Override
  public void onOpened() {
    hasPlace = false;
    change(State.ACQUIRING);
  }

  @Override
  public void onOpenRefused(ReplyError refusal) {
    onOpenFailed(() -> refusalError(refusal));
  }

  @Override
  public void onRenewed() {
    tryToEnter();
    // The lock would otherwise stay taken and unused.
    if (state == State.GRANTED && ++lateRenewals >= MAX_RENEWALS_BEFORE_WORK) {
      fail(() -> unavailable("replies take too long for a "
          + (claim.leaseMs() < claim.options().ttlMs ? "maximum hold time" : "TTL") + " of "
          + claim.leaseMs() + " ms"));
    }
  }

  @Override
  public void onRenewalRefused(ReplyError refusal) {
    if (refusal.code().equals("NOPERM")) {
      fail(() -> new MisconfiguredException(refusal.text()));
    }
  }

  /** No work has started, so the acquire can begin again. */
  @Override
  public void onLost() {
    session.owner = Session.Owner.NONE;
    session.close();
    session = null;
    change(State.OPENING);
    retry.set(clock.now() + Timeout.pauseAfter(++restarts));
  }

  @Override
  public void onClosed() {
    if (state == State.CLOSING) {
      finish();
    }
  }

  @Override
  public Kind kind() {
    return Kind.ACQUIRE;
  }

  @Override
  public long deadline() {
    return hasPlace ? Loop.NEVER : openDeadline();
  }

  @Override
  public void onDropped() {
    fail(() -> unavailable(Engine.OVERLOADED));
  }

  @Override
  public List<Object> command() {
    String name = claim.names().getFirst();
    expected = switch (state == State.WAITING ? subscription : Subscription.NEEDS_ACQUIRE) {
      case ACTIVE -> List.of("LOCK.AWAIT", name, waiter);
      case NEEDS_AWAIT -> List.of("LOCK.AWAIT", name, waiter, "ASYNC");
      case NEEDS_ACQUIRE -> acquireCommand();
    };
    return expected;
  }

  @Override
  public boolean handle(List<Object> command, Object reply, long sentAt) {
    String place = Replies.integer(reply, "queued") == null ? null : Replies.text(reply, "waiter");
    if (command != expected) {
      return true; // The state has changed meanwhile.
    } else if (Replies.NODE_CODES.contains(Replies.code(reply))) {
      return false;
    } else if (place != null) {
      onQueued(place, command.getLast().equals("ASYNC"));
    } else {
      handleOutcome(reply);
    }
    return true;
  }

  @Override
  public void repeat(List<Object> command) {
    if (command == expected) {
      pipeline.submit(this);
    }
  }

  @Override
  public void onPush(Push push) {
    Object outcome = push.items().getLast();
    if (push.items().getFirst().equals("granted")) {
      handleOutcome(outcome);
    } else if (push.items().getFirst().equals("refused")) {
      handleOutcome(new ReplyError(outcome.toString()));
    }
  }

  @Override
  public void resubscribe() {
    subscription = Subscription.NEEDS_ACQUIRE;
    pipeline.submit(this);
  }

  private void open() {
    hasSpare = false;
    session = new Session(engine, this, claim.options().ttlMs);
  }

  private void onOpenFailed(Supplier<CoorddException> failure) {
    session = null;
    if (hasSpare) { // A quota may have counted the session whose close was sent with the spare.
      open();
    } else {
      fail(failure);
    }
  }

  private List<Object> acquireCommand() {
    List<Object> command = new ArrayList<>(claim.command());
    if (claim.job() != null && claim.job().hasPeriod()) {
      command.addAll(List.of("AGE", clock.exactNow() - beganAt));
    }
    // Only the secret lets a new connection have the wait withdrawn if this process dies.
    command.addAll(List.of("SESSION", session.id, session.secret, "OWNER", "hold"));
    // Without WAIT, the command leaves the queue and learns who holds the lock.
    long left = waitUntil - clock.now();
    if (left > 0) {
      command.addAll(List.of("WAIT", Math.min(left + Waits.ANSWER_MS, Clock.DAY_MS), "ASYNC"));
    }
    return command;
  }

  private void onQueued(String place, boolean hasSubscribed) {
    hasPlace = true;
    if (isWaitOver) { // The wait has ended while the request was on its way.
      change(State.ACQUIRING);
    } else if (!place.equals(waiter)) {
      change(State.WAITING);
      waiter = place;
      pipeline.subscribe(place, this);
    }
    if (hasSubscribed) {
      subscription = Subscription.ACTIVE;
    }
  }

  /** Takes a grant or an error, from a reply or from a push. */
  private void handleOutcome(Object outcome) {
    Long granted = Replies.integer(outcome, "token");
    Long untilMs = Replies.integer(outcome, "until_ms");
    Long began = claim.job() == null ? Long.valueOf(0) : Replies.integer(outcome, "began_ms");
    if (granted == null || began == null || claim.options().maxHoldMs > 0 && untilMs == null) {
      onRefused(Replies.asError(outcome));
      return;
    }
    if (claim.options().maxHoldMs > 0) {
      session.limit(untilMs, claim.options().maxHoldMs);
    }
    change(State.GRANTED);
    token = granted;
    beganMs = began;
    lateRenewals = 0;
    tryToEnter();
  }

  private void onRefused(ReplyError refusal) {
    String code = refusal.code();
    boolean isWaiting = state == State.WAITING;
    if (code.equals("DONE") && claim.job() != null) {
      close();
    } else if (code.equals("HELD")) {
      boolean isOwn = engine.sessionIds.contains(Replies.holdingSession(refusal));
      fail(() -> Replies.busyError(claim.label(), refusal, isOwn));
    } else if (RESTART_CODES.contains(code)) {
      // The session may keep a loss, which its next renewal would blame on the next grant.
      session.lose(refusal.text());
    } else if (isWaiting && code.equals("TIMEOUT")) {
      change(State.ACQUIRING);
    } else if (isWaiting && Replies.NODE_CODES.contains(code)) { // The push has used it up.
      askAgainLater(Subscription.NEEDS_ACQUIRE);
    } else if (isWaiting && Replies.LIMIT_CODES.contains(code)) {
      askAgainLater(subscription == Subscription.ACTIVE ? subscription : Subscription.NEEDS_AWAIT);
    } else {
      fail(() -> refusalError(refusal));
    }
  }

  private void askAgainLater(Subscription next) {
    subscription = next;
    retry.set(clock.now() + Timeout.jitter(REFUSED_AWAIT_PAUSE_MS));
  }

  private void tryToEnter() {
    // Opening the connection for renewals during the work could take longer than the lock lasts.
    if (state != State.GRANTED || !engine.renewals.isConnected()) {
      return;
    }
    long now = clock.now();
    if (session.safeUntil() - now < claim.leaseMs() / 4) {
      session.renewBy(now);
      return;
    }
    block = new Block(engine, claim, session, token, beganMs, closed);
    block.onReleased = () -> spares.onReleased(claim.options().ttlMs, leavesSpare);
    engine.events.report(Event.Kind.GRANTED, claim, beganAt, null);
    finish();
  }

  private void onRetry() {
    if (state == State.OPENING) {
      open();
    } else {
      pipeline.submit(this);
    }
  }

  private void onTimer() {
    if (state == State.CLOSING) {
      finish();
    } else if (isWaitOver) {
      boolean isOpening = state == State.OPENING && session != null;
      String problem = engine.problem(pipeline, isOpening ? session : this);
      fail(() -> unavailable(problem));
    } else {
      isWaitOver = true;
      // This time starts when the end of the wait is noticed, so that a paused process still asks.
      answerUntil = clock.now() + Waits.ANSWER_MS;
      timer.set(answerUntil);
      if (state == State.WAITING) {
        change(State.ACQUIRING);
      }
    }
  }

  /** Leaves the request and the subscription of the former state, and submits the next request. */
  private void change(State next) {
    pipeline.withdraw(this);
    pipeline.unsubscribe(waiter);
    pipeline.reservedSubscriptions -= needsSubscription() ? 1 : 0;
    retry.set(Loop.NEVER);
    state = next;
    expected = null;
    waiter = "";
    if (next == State.OPENING) {
      pipeline = engine.opens;
    } else if (next == State.ACQUIRING) {
      pipeline = engine.pipelineWithRoom();
      pipeline.submit(this);
    }
    pipeline.reservedSubscriptions += needsSubscription() ? 1 : 0;
  }

  private boolean needsSubscription() {
    return state == State.ACQUIRING || state == State.WAITING;
  }

  private boolean isUndecided() {
    return state != State.CLOSING && state != State.ENDED;
  }

  /** The caller has left, perhaps just after the grant. */
  private void abandon() {
    if (block != null) {
      block.close();
    } else if (isUndecided()) {
      close();
    }
  }

  private void close() {
    final boolean mayHaveLock = session != null && !session.isOpening();
    change(State.CLOSING);
    if (mayHaveLock) {
      timer.set(clock.now() + Waits.RELEASE_MS);
    } else {
      finish();
    }
    if (session != null) {
      session.close();
    }
  }

  private void finish() {
    state = State.ENDED;
    timer.set(Loop.NEVER);
    engine.remove(this);
    hasResult.countDown();
    if (block == null) {
      closed.countDown();
    }
    onResult.run();
  }

  private CoorddException refusalError(ReplyError refusal) {
    return Replies.LIMIT_CODES.contains(refusal.code())
        ? unavailable(refusal.text()) : new MisconfiguredException(refusal.text());
  }

  private UnavailableException unavailable(String problem) {
    return new UnavailableException("cannot acquire " + claim.label() + ": " + problem);
  }
}
