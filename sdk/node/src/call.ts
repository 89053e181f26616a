import type { CoorddError } from "./errors.js";

/** Anything that an Engine is running. A call has only the members that concern it. */
export interface Call {
  /** The connection for renewals stays open. These three properties never change. */
  readonly needsRenewals?: boolean;
  readonly keepsProcessAlive?: boolean;
  /** `Locker.close` resolves only after this call has ended. */
  readonly delaysClose?: boolean;
  /** Takes a misconfiguration or an unexpected error. Running work must keep its lock. */
  fail?(error: CoorddError): void;
  onLockerClosed?(): void;
  onRenewalsConnected?(): void;
  onClusterChanged?(): void;
}
