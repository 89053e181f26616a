package io.github.coordd;

/**
 * The cluster did not answer in time, or refused an acquire because of a quota or a limit, or the
 * {@link Locker} had more calls than it could send in time. A later attempt may succeed.
 */
public final class UnavailableException extends CoorddException {
  private static final long serialVersionUID = 1;

  UnavailableException(String message) {
    super(message);
  }
}
