package io.github.coordd;

import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * The session of one hold: its deadline, its renewals and its close. Any thread may call
 * {@link #isLost}, and read the volatile fields.
 */
final class Session implements Pipeline.Request {
  /** See "Lease arithmetic" in docs/guarantees.md. */
  private static final long MARGIN_MS = 20 + Clock.RESOLUTION_MS;

  private static final long REFUSED_CLOSE_PAUSE_MS = 1000;

  final String id;
  final String secret;

  /** Why the session is lost, or null. */
  volatile String loss;

  volatile long deadline;

  private final Engine engine;
  private final Clock clock;
  private final Hold owner;
  private final long ttlMs;
  private final Loop.Timer timer;
  private final CompletableFuture<Void> closed = new CompletableFuture<>();

  /** A deadline that has passed is a loss. */
  private volatile boolean isFinal;

  /** The maximum hold time ends before the lease. */
  private volatile boolean isCapped;

  private boolean isRenewed = true;
  private long renewAt;

  /** When the last open or renewal was sent, and the cluster's times in its reply. */
  private long sentAt;

  private long clusterNowMs;
  private long clusterDeadlineMs;

  /** The cluster's time at which the maximum hold time ends. */
  private long clusterUntilMs = Loop.NEVER;

  private long closeUntil = Loop.NEVER;

  /** Takes the session in the reply to an open. */
  Session(Engine engine, Hold owner, long ttlMs, Object reply, long sentAt) {
    this.engine = engine;
    this.owner = owner;
    this.ttlMs = ttlMs;
    id = Replies.text(reply, "session");
    secret = Replies.text(reply, "secret");
    clock = engine.loop.clock;
    timer = engine.loop.new Timer(this::onTimer);
    engine.sessions.add(this);
    extend(reply, sentAt);
  }

  /** Takes the end of the maximum hold time from a grant. */
  void limit(long untilMs) {
    clusterUntilMs = untilMs;
    computeDeadline();
  }

  /** Renews now, unless a renewal is on its way. */
  void renewEarly() {
    if (renewAt != Loop.NEVER) {
      renewAt = clock.now();
      schedule();
    }
  }

  void beginWork() {
    isFinal = true;
    schedule();
  }

  /** It compares the times, because the timer is late if the process has just been resumed. */
  boolean isLost(long now) {
    if (loss == null && isFinal && now >= deadline) {
      String cause = engine.renewals.problem;
      loss = isCapped ? "its maximum hold time (max_hold) is over"
          : "it was not renewed in time" + (cause.isEmpty() ? "" : ": " + cause);
    }
    return loss != null;
  }

  /** Stops the renewals, but releases nothing. */
  void lose(String reason) {
    if (isRenewed) {
      isRenewed = false;
      loss = loss == null ? reason : loss;
      timer.set(Loop.NEVER);
      engine.renewals.withdraw(this);
      owner.onLost();
    }
  }

  /** Releases the lock or leaves the queue. It keeps trying for one TTL. */
  void close() {
    isRenewed = false;
    closeUntil = clock.now() + ttlMs;
    timer.set(closeUntil);
    Exit.delayFor(closed);
    engine.renewals.submit(this, false);
  }

  @Override
  public List<Object> command() {
    if (isRenewed) {
      return isLost(clock.now()) ? null : List.of("SESSION.RENEW", id, secret);
    }
    boolean isClosing = closeUntil != Loop.NEVER && !closed.isDone();
    return isClosing ? List.of("SESSION.CLOSE", id, secret) : null;
  }

  @Override
  public boolean handle(List<Object> command, Object reply, long sentAt) {
    if (command.get(0).equals("SESSION.CLOSE")) {
      return handleClose(Replies.code(reply));
    } else if (!isRenewed || isLost(clock.now())) {
      return true;
    }
    Long losses = Replies.integer(reply, "losses_total");
    if (Replies.code(reply).equals("NOSESSION")) {
      lose("its session has ended");
    } else if (losses == null || !Replies.hasLease(reply)) {
      owner.onRenewalRefused(Replies.asError(reply));
      return false;
    } else if (losses != 0) {
      lose("it was revoked");
    } else {
      extend(reply, sentAt);
      owner.onRenewed();
    }
    return true;
  }

  @Override
  public void repeat(List<Object> command) {
    if (command() != null) {
      engine.renewals.submit(this, false);
    }
  }

  private void extend(Object reply, long sentAt) {
    this.sentAt = sentAt;
    clusterNowMs = Replies.integer(reply, "now_ms");
    clusterDeadlineMs = Replies.integer(reply, "deadline_ms");
    computeDeadline();
    renewAt = sentAt + ttlMs / 3;
    schedule();
  }

  private void computeDeadline() {
    long leaseMs = Math.min(clusterDeadlineMs, clusterUntilMs) - clusterNowMs;
    long safeUntil = sentAt + leaseMs * 9 / 11 - MARGIN_MS;
    isCapped = clusterUntilMs <= clusterDeadlineMs;
    // A slow renewal must not take back the time that a check has promised to the work.
    deadline = isFinal ? Math.max(deadline, safeUntil) : safeUntil;
  }

  private void schedule() {
    timer.set(Math.min(renewAt, isFinal ? deadline : Loop.NEVER));
  }

  private void onTimer() {
    long now = clock.now();
    if (closeUntil == Loop.NEVER && isLost(now)) {
      lose(loss);
    } else if (closeUntil == Loop.NEVER) {
      renewAt = Loop.NEVER;
      engine.renewals.submit(this, false);
      schedule();
    } else if (now < closeUntil) {
      engine.renewals.submit(this, false);
      timer.set(closeUntil);
    } else {
      engine.warn("session " + id + " could not be closed, and will expire");
      finish();
    }
  }

  private boolean handleClose(String code) {
    if (code.isEmpty() || code.equals("NOSESSION")) {
      finish();
    } else if (Replies.NODE_CODES.contains(code)) {
      return false;
    } else if (!closed.isDone()) { // Leaving the node would delay the renewals of other holds.
      timer.set(clock.now() + Timeout.jitter(REFUSED_CLOSE_PAUSE_MS));
    }
    return true;
  }

  private void finish() {
    timer.set(Loop.NEVER);
    engine.renewals.withdraw(this);
    engine.sessions.remove(this);
    closed.complete(null);
    owner.onClosed(this);
  }
}
