package io.github.coordd;

/** {@link Locker#close} has ended the call, or has preceded it. Another attempt would fail too. */
public final class LockerClosedException extends CoorddException {
  private static final long serialVersionUID = 1;

  LockerClosedException() {
    super("the Locker is closed");
  }
}
