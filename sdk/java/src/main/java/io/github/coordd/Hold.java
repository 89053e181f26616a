package io.github.coordd;

import io.github.coordd.Resp.ReplyError;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;

/**
 * One acquire, and the hold that it leads to. Callers use the methods from {@link #acquire} to
 * {@link #release}. The other methods run on the engine's thread.
 */
final class Hold implements Pipeline.Request {
  /** How long the end of a block, and then an exit, wait for a close. */
  static final long RELEASE_MS = 2000;

  /** The time for an answer after the wait has ended, which covers a failover. */
  static final long ANSWER_MS = 5000;

  private static final long REFUSED_AWAIT_PAUSE_MS = 1000;
  private static final int MAX_RENEWALS_BEFORE_WORK = 3;
  private static final Set<String> RESTART_CODES = Set.of("NOSESSION", "CANCELLED", "NOTHELD");

  /** A hold that loses its session before ENTERED returns to OPENING. */
  private enum State {
    OPENING, // It asks for a session.
    ACQUIRING, // It asks for the lock.
    WAITING, // It has a place in the queue.
    GRANTED, // It needs a renewal, or the connection for renewals.
    ENTERED, // The block runs, even if the lock is lost.
    CLOSING, // The caller waits for the close of the session.
    ENDED
  }

  final Claim claim;
  final CountDownLatch ended = new CountDownLatch(1);

  /** The result of the work is durable. */
  volatile boolean isDone;

  private final Engine engine;
  private final Clock clock;
  private final long waitUntil;
  private final CountDownLatch enteredOrEnded = new CountDownLatch(1);
  private final CountDownLatch lostOrReleased = new CountDownLatch(1);
  private final AtomicBoolean isReleased = new AtomicBoolean();
  private volatile boolean wasLostAtRelease;
  private State state = State.OPENING;
  private Loop.Timer timer;
  private Pipeline pipeline;
  private Session session;
  private long token;

  /** When the acquire began, and then when the block did. */
  private long since;

  /** Makes the error that has ended the acquire, so that it has the caller's stack. */
  private Supplier<CoorddException> error;

  /** The command whose reply is expected. */
  private List<Object> expected;

  private String waiter = "";

  /** The connection will get the push for the waiter. */
  private boolean isSubscribed;

  /** A quota has refused to repeat the acquire. */
  private boolean isOverLimit;

  private long answerUntil = Loop.NEVER;
  private long retryAt = Loop.NEVER;
  private int restarts;
  private int lateRenewals;

  Hold(Engine engine, Claim claim) {
    this.engine = engine;
    this.claim = claim;
    clock = engine.loop.clock;
    since = clock.now();
    waitUntil = since + claim.waitMs();
  }

  Held acquire() throws InterruptedException {
    if (Thread.interrupted()) {
      throw new InterruptedException();
    }
    engine.loop.post(this::start);
    try {
      if (!Waits.forResult(enteredOrEnded, claim.waitMs())) {
        engine.loop.post(() -> fail(Waits::noResult)); // for the hook
        closeAndWait();
        throw Waits.noResult();
      }
    } catch (InterruptedException e) {
      closeAndWait();
      throw e;
    }
    if (error != null) {
      throw error.get();
    }
    endIfLost(); // This thread may have been paused since the grant.
    return new Held(this, token);
  }

  void check(long marginMs) {
    long now = clock.exactNow();
    if (isReleased.get()) {
      throw new LockLostException(claim.label() + " has been released");
    } else if (session.isLost(now)) {
      throw lossError();
    }
    long leftMs = session.deadline - now;
    if (leftMs <= marginMs) {
      throw new LockLostException(claim.label() + " is safe for only " + leftMs + " ms more");
    }
  }

  boolean waitLost(long timeoutMs) throws InterruptedException {
    long now = clock.exactNow();
    long end = now + timeoutMs;
    // It also wakes at the deadline, so that the loss does not depend on the engine's thread.
    while (!session.isLost(now) && !lostOrReleased.await(
        Math.min(end, session.deadline) - now, TimeUnit.MILLISECONDS)) {
      now = clock.exactNow();
      if (now >= end) {
        return session.isLost(now);
      }
    }
    return true;
  }

  /** Releases the hold and throws its loss, if the end of the block would. */
  void endIfLost() {
    if (!isDone && (isReleased.get() ? wasLostAtRelease : session.isLost(clock.exactNow()))) {
      release();
      throw lossError(); // The work may have closed the hold, and caught that loss.
    }
  }

  /** Closes the session once, and throws the loss that has preceded the first call. */
  void release() {
    if (!isReleased.getAndSet(true)) {
      wasLostAtRelease = session.isLost(clock.exactNow());
      lostOrReleased.countDown();
      closeAndWait();
      if (wasLostAtRelease && !isDone) {
        throw lossError();
      }
    }
  }

  private void closeAndWait() {
    if (ended.getCount() > 0) {
      engine.loop.post(this::close);
      Waits.uninterruptibly(ended, RELEASE_MS);
    }
  }

  private LockLostException lossError() {
    return new LockLostException(claim.label() + " was lost, because " + session.loss);
  }

  @Override
  public List<Object> command() {
    expected = null;
    if (state == State.OPENING && retryAt == Loop.NEVER) {
      expected = List.of("SESSION.OPEN", "PX", claim.options().ttlMs, "NAME",
          engine.clientName);
    } else if (state == State.WAITING && (isSubscribed || isOverLimit)) {
      expected = isSubscribed ? List.of("LOCK.AWAIT", claim.names().get(0), waiter)
          : List.of("LOCK.AWAIT", claim.names().get(0), waiter, "ASYNC");
    } else if (isAcquiring()) {
      // Only the secret lets a new connection have the wait withdrawn if this process dies.
      expected = new ArrayList<>(claim.command());
      expected.addAll(List.of("SESSION", session.id, session.secret, "OWNER", "hold"));
      // Without WAIT, the command leaves the queue and learns who holds the lock.
      long left = waitUntil - clock.now();
      if (left > 0) {
        expected.addAll(List.of("WAIT", Math.min(left + ANSWER_MS, Clock.DAY_MS), "ASYNC"));
      }
    }
    return expected;
  }

  @Override
  public boolean handle(List<Object> command, Object reply, long sentAt) {
    String place = Replies.integer(reply, "queued") == null ? null : Replies.text(reply, "waiter");
    if (command.get(0).equals("SESSION.OPEN") && Replies.hasLease(reply)
        && Replies.text(reply, "session") != null && Replies.text(reply, "secret") != null) {
      onOpened(new Session(engine, this, claim.options().ttlMs, reply, sentAt));
    } else if (command != expected) {
      return true; // The state has changed meanwhile.
    } else if (Replies.NODE_CODES.contains(Replies.code(reply))) {
      return false;
    } else if (place != null && session != null) {
      onQueued(place, command.get(command.size() - 1).equals("ASYNC"));
    } else {
      handleOutcome(reply);
    }
    return true;
  }

  @Override
  public void repeat(List<Object> command) {
    if (command == expected) {
      pipeline.submit(this, state == State.OPENING);
    }
  }

  /** Takes a grant or an error, from a reply or from a push. */
  void handleOutcome(Object outcome) {
    Long granted = Replies.integer(outcome, "token");
    Long untilMs = claim.options().maxHoldMs == 0
        ? Long.valueOf(Loop.NEVER) : Replies.integer(outcome, "until_ms");
    if (session != null && granted != null && untilMs != null) {
      session.limit(untilMs);
      if (state == State.WAITING && untilMs != Loop.NEVER) {
        session.renewEarly(); // The allowance for drift during the wait would shorten the hold.
      }
      change(State.GRANTED);
      token = granted;
      lateRenewals = 0;
      tryToEnter();
      return;
    }
    String text = Replies.asError(outcome).text();
    String code = Replies.code(outcome);
    boolean isLimit = Replies.LIMIT_CODES.contains(code);
    if (code.equals("HELD")) {
      fail(() -> Replies.busyError(claim.label(), text));
    } else if (code.equals("TIMEOUT") && state == State.WAITING) {
      change(State.ACQUIRING);
    } else if (RESTART_CODES.contains(code) && session != null) {
      // The session may keep a loss, which its next renewal would blame on the next grant.
      session.lose(text);
    } else if ((isLimit || Replies.NODE_CODES.contains(code)) && state == State.WAITING) {
      isOverLimit = isLimit;
      isSubscribed &= isLimit; // A push has used the subscription.
      retryAfter(Timeout.jitter(REFUSED_AWAIT_PAUSE_MS));
    } else {
      List<Object> refused = expected == null ? claim.command() : expected;
      fail(() -> isLimit ? unavailable(text)
          : Replies.misconfigured(outcome, refused, claim.label()));
    }
  }

  /** Submits a request that asks for the push again. */
  void resubscribe() {
    isSubscribed = false;
    isOverLimit = false;
    pipeline.submit(this, false);
  }

  void tryToEnter() {
    // Opening the connection for renewals during the work could take longer than the lock lasts.
    if (state != State.GRANTED || engine.renewals.connection == null) {
      return;
    } else if (session.deadline - clock.now() < claim.leaseMs() / 4) {
      session.renewEarly();
      return;
    }
    timer.set(Loop.NEVER);
    session.beginWork();
    state = State.ENTERED;
    engine.events.report(Event.Kind.GRANTED, claim, since, null);
    since = clock.now();
    enteredOrEnded.countDown();
  }

  boolean isInBlock() {
    return state == State.ENTERED;
  }

  /** Ends the acquire, unless the block has been entered. */
  void fail(Supplier<CoorddException> failure) {
    if (state.compareTo(State.ENTERED) < 0) {
      error = failure;
      engine.events.report(Event.Kind.REFUSED, claim, since, failure);
      close();
    }
  }

  void onRenewed() {
    tryToEnter();
    // The lock would otherwise stay taken and unused.
    if (state == State.GRANTED && ++lateRenewals >= MAX_RENEWALS_BEFORE_WORK) {
      fail(() -> unavailable("replies take too long for a "
          + (claim.leaseMs() < claim.options().ttlMs ? "maximum hold time" : "TTL") + " of "
          + claim.leaseMs() + " ms"));
    }
  }

  void onRenewalRefused(ReplyError refusal) {
    if (refusal.code().equals("NOPERM")) {
      fail(() -> new MisconfiguredException(refusal.text()));
    }
  }

  void onLost() {
    if (state == State.ENTERED) {
      lostOrReleased.countDown();
      engine.warn(lossError().getMessage());
      engine.events.report(Event.Kind.LOST, claim, since, this::lossError);
    } else { // No work has started, so the acquire can begin again.
      session.close();
      session = null;
      change(State.OPENING);
      retryAfter(Timeout.pauseAfter(++restarts));
    }
  }

  void onClosed(Session closed) {
    if (closed == session) {
      finish();
    }
  }

  void start() {
    timer = engine.loop.new Timer(this::onTimer);
    pipeline = engine.opens;
    engine.holds.add(this);
    change(State.OPENING);
    onTimer();
    if (engine.isClosed && !claim.isMark()) {
      fail(LockerClosedException::new);
    }
  }

  /** Leaves the request of the former state, and submits that of the new one. */
  private void change(State next) {
    pipeline.withdraw(this);
    pipeline.waits.remove(waiter);
    pipeline.acquires -= isAcquiring() ? 1 : 0;
    state = next;
    expected = null;
    waiter = "";
    retryAt = Loop.NEVER;
    if (next == State.OPENING || next == State.ACQUIRING) {
      pipeline = next == State.OPENING ? engine.opens : engine.pipelineForWait();
      pipeline.submit(this, next == State.OPENING);
    }
    pipeline.acquires += isAcquiring() ? 1 : 0;
  }

  private boolean isAcquiring() {
    return state == State.ACQUIRING || state == State.WAITING;
  }

  private void onOpened(Session opened) {
    if (state == State.OPENING) {
      session = opened;
      change(State.ACQUIRING);
    } else {
      opened.close();
    }
  }

  private void onQueued(String place, boolean hasSubscribed) {
    if (answerUntil != Loop.NEVER) { // The wait has ended while the request was on its way.
      change(State.ACQUIRING);
    } else if (!place.equals(waiter)) {
      change(State.WAITING);
      waiter = place;
      pipeline.waits.put(place, this);
    }
    isSubscribed |= hasSubscribed;
  }

  private UnavailableException unavailable(String problem) {
    return new UnavailableException("cannot acquire " + claim.label() + ": " + problem);
  }

  private void retryAfter(long ms) {
    retryAt = clock.now() + ms;
    schedule();
  }

  private void schedule() {
    timer.set(Math.min(answerUntil == Loop.NEVER ? waitUntil : answerUntil, retryAt));
  }

  private void onTimer() {
    long now = clock.now();
    if (state == State.CLOSING) {
      finish();
      return;
    } else if (now >= answerUntil) {
      String problem = engine.problem(pipeline);
      fail(() -> unavailable(problem));
      return;
    }
    if (now >= retryAt) {
      retryAt = Loop.NEVER;
      pipeline.submit(this, state == State.OPENING);
    }
    if (now >= waitUntil && answerUntil == Loop.NEVER) {
      // This time starts when the end of the wait is noticed, so that a paused process still asks.
      answerUntil = now + ANSWER_MS;
      if (state == State.WAITING) {
        change(State.ACQUIRING);
      }
    }
    schedule();
  }

  private void close() {
    if (state.compareTo(State.CLOSING) >= 0) {
      return;
    }
    if (state == State.ENTERED && session.loss != null) {
      session.lose(session.loss); // This logs a loss that only the caller has noticed.
    } else if (state == State.ENTERED) {
      engine.events.report(Event.Kind.RELEASED, claim, since, null);
    }
    change(State.CLOSING);
    if (session == null) {
      finish();
    } else {
      timer.set(clock.now() + RELEASE_MS);
      session.close();
    }
  }

  private void finish() {
    if (state == State.CLOSING) {
      timer.set(Loop.NEVER);
      engine.holds.remove(this);
      state = State.ENDED;
      enteredOrEnded.countDown();
      ended.countDown();
    }
  }
}
