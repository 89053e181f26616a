package io.github.coordd;

import java.util.Optional;

/** The lock, or every permit, was still taken when the wait ended. */
public final class LockBusyException extends CoorddException {
  private static final long serialVersionUID = 1;

  /** The holder, or null. */
  private final String holder;

  LockBusyException(String label, String holder, boolean isOwn) {
    super(label + " is busy" + (isOwn
        ? "; it is held by another call of this Locker, and locks are not reentrant"
        : holder == null ? "" : "; it is held by " + holder));
    this.holder = holder;
  }

  /**
   * Names the holder, for people to read.
   *
   * @return the holder, such as {@code web-1[812] billing.jar}, or nothing if none is known
   */
  public Optional<String> holder() {
    return Optional.ofNullable(holder);
  }
}
