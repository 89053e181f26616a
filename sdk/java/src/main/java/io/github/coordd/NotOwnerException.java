package io.github.coordd;

import java.util.Optional;

/** This process does not serve the key now. Refuse the request, so that its sender tries again. */
public final class NotOwnerException extends CoorddException {
  private static final long serialVersionUID = 1;

  /** The route, or null. */
  private final Route route;

  NotOwnerException(String partition, Route route) {
    super("this process does not serve '" + partition + "'"
        + (route == null || route.worker().isEmpty() ? "" : "; its owner is " + route.worker()));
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
