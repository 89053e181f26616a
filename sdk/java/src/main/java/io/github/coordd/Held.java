package io.github.coordd;

import java.time.Duration;

/**
 * A lock or a permit, which is renewed until {@link #close}. Any thread may use it.
 *
 * <p>A loss does not stop or interrupt the work. Call {@link #check} between its steps, and protect
 * writes with the {@link #token}.
 */
public final class Held implements AutoCloseable {
  private final Hold hold;
  private final long token;

  Held(Hold hold, long token) {
    this.hold = hold;
    this.token = token;
  }

  /**
   * Returns the fencing token. Readers that hold a lock together share one token, and tokens do not
   * order the permits of a semaphore.
   *
   * @return a number that is higher for each exclusive grant of the lock
   */
  public long token() {
    return token;
  }

  /**
   * Checks that the lock is safe now. It sends no request.
   *
   * @throws LockLostException if the lock was lost or released
   */
  public void check() {
    hold.check(0);
  }

  /**
   * Checks that the lock is safe for some more time, even if no renewal succeeds. It sends no
   * request. While renewals are answered promptly, a hold is safe for at least a quarter of its
   * TTL. If only the margin is too long, the hold continues.
   *
   * @param margin how long the next step of the work can take
   * @throws LockLostException if the lock was lost or released, or may be lost within the margin
   * @throws IllegalArgumentException if the margin is negative
   */
  public void check(Duration margin) {
    hold.check(Clock.toMillis("margin", margin));
  }

  /**
   * Releases the lock, and waits up to 2 s for the answer, even if the thread is interrupted. A
   * failed release is no error, and is repeated in the background. Further calls do nothing.
   *
   * @throws LockLostException if the lock was lost before this call. If the block of a {@code try}
   *     statement has failed too, the loss is a suppressed exception of that failure.
   */
  @Override
  public void close() {
    hold.release();
  }
}
