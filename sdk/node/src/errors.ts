import type { Route } from "./route.js";

/**
 * The base class of this package's errors. It is thrown itself for a worker whose work does not end
 * after a loss, and for an unexpected error inside the package, which is its `cause`. Bad arguments
 * are a `TypeError` or a `RangeError`.
 */
export class CoorddError extends Error {
  // A field would be set too late for the first line of the stack.
  static {
    this.prototype.name = "CoorddError";
  }
}

/** Others held the lock, or all permits, until the wait ended. The work was not started. */
export class LockBusyError extends CoorddError {
  static {
    this.prototype.name = "LockBusyError";
  }

  /** Describes a holder, usually as `HOST[PID] PROGRAM`, if one is known. */
  readonly holder: string | undefined;

  constructor(message?: string, holder?: string) {
    super(message);
    this.holder = holder;
  }
}

/** The lock or partition is no longer safe to use. Another client may hold it. */
export class LockLostError extends CoorddError {
  static {
    this.prototype.name = "LockLostError";
  }
}

/**
 * The cluster did not answer in time, the `Locker` has too many calls, or a quota or limit was
 * reached. A retry may succeed.
 */
export class UnavailableError extends CoorddError {
  static {
    this.prototype.name = "UnavailableError";
  }
}

/**
 * A setting, the login, a certificate or a permission is wrong, or the name is in use with another
 * mode or limit. A retry would fail again.
 */
export class MisconfiguredError extends CoorddError {
  static {
    this.prototype.name = "MisconfiguredError";
  }
}

/** `Locker.close` was called. The work was not started, and a retry would fail again. */
export class LockerClosedError extends CoorddError {
  static {
    this.prototype.name = "LockerClosedError";
  }
}

/** This worker does not own the key, or is handing it over. The work was not started. */
export class NotOwnerError extends CoorddError {
  static {
    this.prototype.name = "NotOwnerError";
  }

  /** The key's route, unless `Pool.owner` fails. During a move, it may still name this worker. */
  readonly route: Route | undefined;

  constructor(message?: string, route?: Route) {
    super(message);
    this.route = route;
  }
}

/** An operator has parked the key's partition, which has no owner until it is resumed. */
export class ParkedError extends CoorddError {
  static {
    this.prototype.name = "ParkedError";
  }
}

/** Gives the error of failed work the property `lockLost` if there was a loss, and returns it. */
export function withLoss(error: unknown, value: LockLostError | undefined): unknown {
  if (value && typeof error === "object" && error !== null && error !== value) {
    const property = { value, enumerable: true, configurable: true, writable: true };
    Reflect.defineProperty(error, "lockLost", property);
  }
  return error;
}
