package io.github.coordd;

import java.lang.ref.WeakReference;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * A granted lock while its work runs. Callers use the methods from {@link #warnIfCollected}
 * to {@link #release}. The other methods run on the engine's thread.
 */
final class Block implements Call, Session.Owner {
  private enum State {
    RUNNING, // The work runs, even if the lock is lost.
    CLOSING,
    ENDED
  }

  final Claim claim;
  final Session session;
  final long token;

  /** When the call of a job with a period began, on the cluster's clock. */
  final long beganMs;

  /** The result of the work is durable. */
  volatile boolean isDone;

  /** Runs on the caller's thread at each {@link Held#done}. */
  volatile Runnable onDone = () -> {};

  /** Runs on the engine's thread at the end of a block that has kept its lock. */
  Runnable onReleased = () -> {};

  private final Engine engine;
  private final Clock clock;
  private final long enteredAt;
  private final CountDownLatch ended;
  private final CountDownLatch lostOrReleased = new CountDownLatch(1);
  private final AtomicBoolean isReleased = new AtomicBoolean();
  private volatile boolean wasLostAtRelease;
  private State state = State.RUNNING;

  /** The object that the caller has to close. It is null once its collection has been logged. */
  private volatile WeakReference<Object> handle;

  /** Takes over the session of an acquire. It counts {@code ended} down once that is closed. */
  Block(
      Engine engine, Claim claim, Session session, long token, long beganMs, CountDownLatch ended) {
    this.engine = engine;
    this.claim = claim;
    this.session = session;
    this.token = token;
    this.beganMs = beganMs;
    this.ended = ended;
    clock = engine.clock;
    enteredAt = clock.now();
    engine.add(this);
    session.owner = this;
    session.beginWork();
  }

  void warnIfCollected(Object held) {
    handle = new WeakReference<>(held);
  }

  void check(long marginMs) {
    long now = clock.exactNow();
    if (isReleased.get()) {
      throw new LockLostException(claim.label() + " has been released");
    } else if (session.isLost(now)) {
      throw lossError();
    }
    long leftMs = session.safeUntil() - now;
    if (leftMs <= marginMs) {
      throw new LockLostException(claim.label() + " is safe for only " + leftMs + " ms more");
    }
  }

  boolean waitLost(long timeoutMs) throws InterruptedException {
    long now = clock.exactNow();
    long end = now + timeoutMs;
    // It also wakes at the deadline, so that the loss does not depend on the engine's thread.
    while (!session.isLost(now) && !lostOrReleased.await(
        Math.min(end, session.safeUntil()) - now, TimeUnit.MILLISECONDS)) {
      now = clock.exactNow();
      if (now >= end) {
        return session.isLost(now);
      }
    }
    return true;
  }

  /** Releases the lock and throws its loss, if the end of the block would. */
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
      engine.loop.post(this::close);
      Waits.uninterruptibly(ended, Waits.RELEASE_MS);
      if (wasLostAtRelease && !isDone) {
        throw lossError();
      }
    }
  }

  void close() {
    end(session::close);
  }

  /** Ends the work once. {@code release} starts the request that closes the session. */
  void end(Runnable release) {
    if (state != State.RUNNING) {
      return;
    }
    String loss = session.loss();
    if (loss != null) {
      session.lose(loss); // This reports a loss that only the caller has noticed.
    } else {
      engine.events.report(Event.Kind.RELEASED, claim, enteredAt, null);
    }
    state = State.CLOSING;
    release.run();
    if (loss == null) {
      onReleased.run();
    }
  }

  /** Returns the command that marks the run of a job. The last word is CLOSE or HOLD. */
  List<Object> markCommand(String lastWord) {
    List<Object> command = new ArrayList<>(List.of("JOB.DONE", claim.names().getFirst(), token));
    command.addAll(claim.job().words());
    command.addAll(claim.job().hasPeriod() ? List.of("BEGAN", beganMs) : List.of());
    command.addAll(List.of("SESSION", session.id, session.secret, "OWNER", "hold", lastWord));
    return command;
  }

  /** Checking here needs no thread, as a Cleaner would, and costs a short block nothing. */
  @Override
  public void onRenewed() {
    if (handle != null && handle.refersTo(null) && !isReleased.get()) {
      handle = null;
      engine.log.warn("the Held of " + claim.label() + " was dropped without a close, and is "
          + "still renewed; close it, or use withLock in futures and coroutines");
    }
  }

  @Override
  public void onLost() {
    lostOrReleased.countDown();
    if (state == State.RUNNING) { // Later, the mark of a job may have closed the session.
      engine.log.warn(lossError().getMessage());
      engine.events.report(Event.Kind.LOST, claim, enteredAt, this::lossError);
    }
  }

  @Override
  public void onClosed() {
    state = State.ENDED;
    engine.remove(this);
    ended.countDown();
  }

  private LockLostException lossError() {
    return new LockLostException(claim.label() + " was lost, because " + session.loss());
  }
}
