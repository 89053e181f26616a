package io.github.coordd;

import java.util.Optional;

/** This process does not serve the key now. Refuse the request, so that its sender tries again. */
public final class NotOwnerException extends CoorddException {
  static final String ONE_PROCESS = "A worker is one process with its own ID and address, so copies"
      + " of a program, such as those of a server that forks or reloads, cannot share them";

  private static final long serialVersionUID = 1;

  /** The route, or null. */
  private final Route route;

  NotOwnerException(String message, Route route) {
    super(message);
    this.route = route;
  }

  /**
   * Names the owner. During a hand-over, that may still be this process.
   *
   * @return the route of the key, or nothing if the pool's table is not available
   */
  public Optional<Route> route() {
    return Optional.ofNullable(route);
  }
}
