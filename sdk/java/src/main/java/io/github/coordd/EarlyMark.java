package io.github.coordd;

import java.util.List;

/**
 * Marks the run of a job when its work calls {@link Held#done}, and keeps the lock. No caller waits
 * for it, and the end of the block sends a mark too. Its methods run on the engine's thread.
 */
final class EarlyMark implements Call, Request {
  private final Engine engine;
  private final Block block;

  /** It is null before the start. */
  private Loop.Timer retry;

  private int refusals;
  private boolean isStopped;

  EarlyMark(Engine engine, Block block) {
    this.engine = engine;
    this.block = block;
  }

  void start() {
    if (retry == null && !isStopped) {
      retry = engine.loop.new Timer(() -> engine.renewals.submit(this));
      engine.add(this);
      engine.renewals.submit(this);
    }
  }

  void stop() {
    isStopped = true;
    if (retry != null) {
      retry.set(Loop.NEVER);
      engine.renewals.withdraw(this);
      engine.remove(this);
    }
  }

  @Override
  public boolean needsRenewals() {
    return true;
  }

  @Override
  public Kind kind() {
    return Kind.CLOSE;
  }

  @Override
  public long deadline() {
    return Loop.NEVER;
  }

  @Override
  public void onDropped() {}

  @Override
  public List<Object> command() {
    return block.markCommand("HOLD");
  }

  @Override
  public boolean handle(List<Object> command, Object reply, long sentAt) {
    String code = Replies.code(reply);
    if (Replies.NODE_CODES.contains(code)) {
      return false;
    } else if (Replies.LIMIT_CODES.contains(code) && !isStopped) {
      retry.set(engine.clock.now() + Timeout.pauseAfter(++refusals));
    } else {
      stop(); // A cluster below machine version 17 refuses the option, which is no failure.
    }
    return true;
  }

  @Override
  public void repeat(List<Object> command) {
    if (!isStopped) {
      engine.renewals.submit(this);
    }
  }
}
