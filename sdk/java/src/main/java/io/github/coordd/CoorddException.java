package io.github.coordd;

/**
 * The superclass of the failures of an acquire or a hold. It is thrown itself only for an
 * unexpected error inside the package, which is its cause.
 */
public class CoorddException extends RuntimeException {
  private static final long serialVersionUID = 1;

  CoorddException(String message) {
    super(message);
  }
}
