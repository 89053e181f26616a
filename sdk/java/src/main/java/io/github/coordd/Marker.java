package io.github.coordd;

import java.util.Optional;
import java.util.concurrent.CountDownLatch;

/**
 * Sets the mark of a finished job, and repeats that for one TTL. Callers use {@link #run}. The rest
 * runs on the engine's thread, where no interrupt reaches it.
 */
final class Marker implements Call {
  private final Engine engine;
  private final Claim mark;
  private final long until;
  private final CountDownLatch ended = new CountDownLatch(1);
  private Loop.Timer retry;
  private int failures;
  private CoorddException error;

  Marker(Engine engine, Claim mark) {
    this.engine = engine;
    this.mark = mark;
    until = engine.clock.now() + mark.options().ttlMs;
  }

  /** Waits even on an interrupted thread. Returns why the mark could not be set. */
  Optional<CoorddException> run() {
    try {
      engine.loop.post(this::start);
    } catch (UnavailableException e) {
      return Optional.of(e);
    }
    return Waits.forResultUninterruptibly(ended, mark.options().ttlMs)
        ? Optional.ofNullable(error) : Optional.of(Waits.noResult());
  }

  @Override
  public boolean needsRenewals() {
    return true;
  }

  private void start() {
    retry = engine.loop.new Timer(this::attempt);
    engine.add(this);
    attempt();
  }

  private void attempt() {
    new Acquire(engine, null, mark).start(this::onGranted, this::onFailed);
  }

  private void onGranted(Block block) {
    block.close(); // The mark outlasts its hold.
    finish();
  }

  private void onFailed(CoorddException failure) {
    long now = engine.clock.now();
    if (failure instanceof UnavailableException && now < until) {
      retry.set(now + Timeout.pauseAfter(++failures));
    } else {
      error = failure instanceof LockBusyException ? null : failure; // A busy mark has been set.
      finish();
    }
  }

  private void finish() {
    engine.remove(this);
    ended.countDown();
  }
}
