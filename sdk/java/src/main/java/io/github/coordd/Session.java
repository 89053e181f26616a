package io.github.coordd;

import io.github.coordd.Resp.ReplyError;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;

/**
 * The session of one hold: its open, its deadline, its renewals and its close. Any thread may call
 * {@link #safeUntil}, {@link #isLost} and {@link #loss}.
 */
final class Session implements Call, Request {
  static final String FORCED = "it was taken away by force";

  /** See "Lease arithmetic" in docs/guarantees.md. */
  private static final long MARGIN_MS = 20 + Clock.RESOLUTION_MS;

  private static final long REFUSED_CLOSE_PAUSE_MS = 1000;

  interface Owner {
    Owner NONE = new Owner() {};

    /** Returns the time after which the owner has no use for the session, or NEVER. */
    default long openDeadline() {
      return Loop.NEVER;
    }

    default void onOpened() {}

    /** The open could not have met its deadline. The session has ended, and needs no close. */
    default void onOpenDropped() {}

    /** The session has ended, and needs no close. */
    default void onOpenRefused(ReplyError refusal) {}

    default void onRenewed() {}

    /** The renewal will be repeated. */
    default void onRenewalRefused(ReplyError refusal) {}

    /** The renewals have stopped, and the session still has to be closed. */
    default void onLost() {}

    default void onClosed() {}
  }

  private enum State {
    OPENING,
    OPEN, // It is renewed, even after its deadline, because an outage stops the cluster's clock.
    WORKING, // It is renewed, and a deadline that passes is a loss.
    LOST,
    CLOSING, // Without an ID, it first needs the reply to its open.
    CLOSED
  }

  Owner owner;

  /** These two are null until the open is answered. */
  String id;

  String secret;

  private final Engine engine;
  private final Clock clock;
  private final long ttlMs;
  private final Loop.Timer timer;
  private final CompletableFuture<Void> closed = new CompletableFuture<>();

  /**
   * Why the session is lost. It is written once, and is all that a caller's thread writes: a loss
   * that a caller has seen is final, even if the engine is just handling a renewal.
   */
  private final AtomicReference<String> loss = new AtomicReference<>();

  private volatile State state = State.OPENING;
  private volatile long deadline;

  /** The maximum hold time ends before the lease. */
  private volatile boolean isCapped;

  /** It is NEVER while a renewal is on its way. */
  private long renewAt;

  /** When the last open or renewal was sent, and the cluster's times in its reply. */
  private long sentAt;

  private long clusterNowMs;
  private long clusterDeadlineMs;

  /** The cluster's time at which the maximum hold time ends. */
  private long clusterUntilMs = Loop.NEVER;

  private long closeUntil;

  /** Begins to open a session. */
  Session(Engine engine, Owner owner, long ttlMs) {
    this.engine = engine;
    this.owner = owner;
    this.ttlMs = ttlMs;
    clock = engine.clock;
    timer = engine.loop.new Timer(this::onTimer);
    engine.add(this);
    engine.opens.submit(this);
  }

  long safeUntil() {
    return deadline;
  }

  /** Returns the reason of a loss that has been noticed, or null. */
  String loss() {
    return loss.get();
  }

  /** It compares the times, because the timer is late if the process has just been resumed. */
  boolean isLost(long now) {
    if (loss() == null && state == State.WORKING && now >= deadline) {
      String cause = engine.renewals.problem;
      loss.compareAndSet(null, isCapped ? "its maximum hold time (max_hold) is over"
          : "it was not renewed in time" + (cause.isEmpty() ? "" : ": " + cause));
    }
    return loss() != null;
  }

  boolean isOpening() {
    return state == State.OPENING;
  }

  /** Takes the end of the maximum hold time from a grant. */
  void limit(long untilMs, long maxHoldMs) {
    clusterUntilMs = untilMs;
    computeDeadline();
    // The allowance for drift grows with the age of the last reply, and shortens the hold.
    renewBy(sentAt + maxHoldMs / 4);
  }

  /** Renews no later than at this time, unless a renewal is on its way. */
  void renewBy(long time) {
    if (renewAt != Loop.NEVER) {
      renewAt = Math.min(renewAt, time);
      schedule();
    }
  }

  void beginWork() {
    state = State.WORKING;
    schedule();
  }

  /** Stops the renewals, but releases nothing. */
  void lose(String reason) {
    if (isRenewed()) {
      loss.compareAndSet(null, reason);
      state = State.LOST;
      timer.set(Loop.NEVER);
      engine.renewals.withdraw(this);
      owner.onLost();
    }
  }

  /** Releases the lock or leaves the queue. It keeps trying for one TTL. */
  void close() {
    if (state == State.CLOSING || state == State.CLOSED) {
      return;
    }
    final boolean wasQueued = pipeline().withdraw(this);
    state = State.CLOSING;
    if (id == null && wasQueued) {
      finish();
      return;
    }
    Exit.delayFor(closed);
    if (id != null) {
      beginClose();
    }
  }

  /** Ends a session that needs no further request, as when the mark of a job has closed it. */
  void finish() {
    if (state != State.CLOSED) {
      end();
      owner.onClosed();
    }
  }

  @Override
  public boolean needsRenewals() {
    return true;
  }

  @Override
  public void onClusterChanged() {
    lose("the client has moved to another cluster");
  }

  @Override
  public Kind kind() {
    return id == null ? Kind.OPEN : isRenewed() ? Kind.RENEWAL : Kind.CLOSE;
  }

  @Override
  public long deadline() {
    return state == State.OPENING ? owner.openDeadline() : deadline;
  }

  @Override
  public void onDropped() {
    end();
    owner.onOpenDropped();
  }

  @Override
  public List<Object> command() {
    return switch (state) {
      case OPENING -> List.of("SESSION.OPEN", "PX", ttlMs, "NAME", engine.clientName);
      case OPEN, WORKING -> isLost(clock.now()) ? null : List.of("SESSION.RENEW", id, secret);
      case CLOSING -> List.of("SESSION.CLOSE", id, secret);
      case LOST, CLOSED -> null;
    };
  }

  @Override
  public boolean handle(List<Object> command, Object reply, long sentAt) {
    return switch (command.getFirst().toString()) {
      case "SESSION.OPEN" -> handleOpen(reply, sentAt);
      case "SESSION.RENEW" -> handleRenewal(reply, sentAt);
      default -> handleClose(Replies.code(reply));
    };
  }

  @Override
  public void repeat(List<Object> command) {
    if (state == State.CLOSING && id == null) {
      finish(); // If the open has taken effect, its session expires.
    } else if (command() != null) {
      pipeline().submit(this);
    }
  }

  private Pipeline pipeline() {
    return id == null ? engine.opens : engine.renewals;
  }

  private boolean isRenewed() {
    return state == State.OPEN || state == State.WORKING;
  }

  private boolean handleOpen(Object reply, long sentAt) {
    if (Replies.NODE_CODES.contains(Replies.code(reply))) {
      return false;
    }
    if (Replies.isSession(reply)) {
      id = Replies.text(reply, "session");
      secret = Replies.text(reply, "secret");
      engine.sessionIds.add(id);
    }
    if (state == State.OPENING && id != null) {
      state = State.OPEN;
      extend(reply, sentAt);
      owner.onOpened();
    } else if (state == State.OPENING) {
      end();
      owner.onOpenRefused(Replies.asError(reply));
    } else if (id != null) {
      beginClose();
    } else {
      finish();
    }
    return true;
  }

  private boolean handleRenewal(Object reply, long sentAt) {
    if (!isRenewed() || isLost(clock.now())) {
      return true;
    }
    Long losses = Replies.integer(reply, "losses_total");
    if (Replies.code(reply).equals("NOSESSION")) {
      lose("its session has ended");
    } else if (losses == null || !Replies.hasLease(reply)) {
      owner.onRenewalRefused(Replies.asError(reply));
      return false;
    } else if (losses != 0) {
      lose(FORCED);
    } else {
      extend(reply, sentAt);
      owner.onRenewed();
    }
    return true;
  }

  private boolean handleClose(String code) {
    if (state == State.CLOSED) {
      return true;
    } else if (code.isEmpty() || code.equals("NOSESSION")) {
      finish();
    } else if (Replies.NODE_CODES.contains(code)) {
      return false;
    } else { // Leaving the node would delay the renewals of other holds.
      timer.set(clock.now() + Timeout.jitter(REFUSED_CLOSE_PAUSE_MS));
    }
    return true;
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
    long computed = sentAt + leaseMs * 9 / 11 - MARGIN_MS;
    isCapped = clusterUntilMs <= clusterDeadlineMs;
    // A slow renewal must not take back the time that a check has promised to the work.
    deadline = state == State.WORKING ? Math.max(deadline, computed) : computed;
  }

  private void schedule() {
    timer.set(state == State.WORKING ? Math.min(renewAt, deadline) : renewAt);
  }

  private void onTimer() {
    long now = clock.now();
    if (state == State.CLOSING && now < closeUntil) {
      engine.renewals.submit(this);
      timer.set(closeUntil);
    } else if (state == State.CLOSING) {
      engine.log.warn("session " + id + " could not be closed, and will expire");
      finish();
    } else if (isLost(now)) {
      lose(loss());
    } else {
      renewAt = Loop.NEVER;
      engine.renewals.submit(this);
      schedule();
    }
  }

  private void beginClose() {
    closeUntil = clock.now() + ttlMs;
    timer.set(closeUntil);
    engine.renewals.submit(this);
  }

  private void end() {
    state = State.CLOSED;
    timer.set(Loop.NEVER);
    engine.renewals.withdraw(this);
    engine.sessionIds.remove(id);
    engine.remove(this);
    closed.complete(null);
  }
}
