package io.github.coordd;

import java.lang.ref.Reference;
import java.time.Duration;
import java.util.List;

/**
 * A lock or a permit, which is renewed until {@link #close}. Any thread may use it.
 *
 * <p>A loss does not stop or interrupt the work. Call {@link #check} between its steps, and protect
 * writes with the {@link #token}.
 *
 * <p>A {@code Held} that is garbage collected without a close is logged at its next renewal. It
 * keeps its lock, because its work may still run.
 */
public final class Held implements AutoCloseable {
  private final Block block;

  Held(Block block) {
    this.block = block;
    block.warnIfCollected(this);
  }

  /**
   * Returns the fencing token. Readers that hold a lock together share one token, and tokens do not
   * order the permits of a semaphore.
   *
   * @return a number that is higher for each exclusive grant of the lock
   */
  public long token() {
    return block.token;
  }

  /**
   * Returns the names, which all have the same token. Fence them in this order, so that two
   * transactions cannot deadlock.
   *
   * @return each name once, sorted by its bytes in UTF-8. The list cannot be changed.
   */
  public List<String> names() {
    return block.claim.names();
  }

  /**
   * Checks that the lock is safe now. It sends no request.
   *
   * @throws LockLostException if the lock was lost or released
   */
  public void check() {
    block.check(0);
  }

  /**
   * Checks that the lock is safe for some more time, even if no renewal succeeds. It sends no
   * request. While renewals are answered promptly, a hold is safe for at least a quarter of its
   * TTL, until its maximum hold time approaches. If only the margin is too long, the hold
   * continues.
   *
   * @param margin how long the next step of the work can take
   * @throws LockLostException if the lock was lost or released, or may be lost within the margin
   * @throws IllegalArgumentException if the margin is negative
   */
  public void check(Duration margin) {
    block.check(Clock.toMillis("margin", margin));
  }

  /**
   * Says that the result of the work is durable, so that {@link #close} throws no loss, not even an
   * earlier one. {@link #check} and {@link #waitLost} still report a loss. It releases nothing,
   * does not lift the maximum hold time, and never fails.
   *
   * <p>In the work of {@code once}, it also sends the mark of the run, without waiting. A later
   * exception or crash then does not repeat the work.
   */
  public void done() {
    block.isDone = true;
    block.onDone.run();
  }

  /**
   * Waits until the lock is lost or released. It sends no request, and any number of threads may
   * wait.
   *
   * @param timeout from zero to {@code ChronoUnit.FOREVER.getDuration()}
   * @return true if the lock is lost or released, and false at the timeout
   * @throws InterruptedException if the thread is interrupted
   * @throws IllegalArgumentException if the timeout is negative
   */
  public boolean waitLost(Duration timeout) throws InterruptedException {
    return block.waitLost(Clock.toMillis("timeout", timeout));
  }

  /**
   * Releases the lock, and waits up to 2 s for the answer, even if the thread is interrupted. A
   * failed release is no error, and is repeated in the background. Further calls do nothing.
   *
   * @throws LockLostException if the lock was lost before this call, and {@link #done} has not been
   *     called. If the block of a {@code try} statement has failed too, the loss is a suppressed
   *     exception of that failure.
   */
  @Override
  public void close() {
    try {
      block.release();
    } finally {
      Reference.reachabilityFence(this); // It must not count as dropped while it is being closed.
    }
  }
}
