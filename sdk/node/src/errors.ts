/**
 * The base class of this package's errors. It is thrown itself only for an unexpected error inside
 * the package, which is its `cause`. Bad arguments are a `TypeError` or a `RangeError`.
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

/** The lock is no longer safe to use. Another client may hold it. */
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
