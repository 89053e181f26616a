package io.github.coordd;

/** An operator has parked the key's partition. It has no owner until it is resumed. */
public final class ParkedException extends CoorddException {
  private static final long serialVersionUID = 1;

  ParkedException(String partition) {
    super("the partition '" + partition + "' is parked");
  }
}
