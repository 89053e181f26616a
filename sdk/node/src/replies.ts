import {
  type CoorddError,
  LockBusyError,
  LockerClosedError,
  MisconfiguredError,
  UnavailableError,
} from "./errors.js";
import { type Push, type Reply, ReplyError } from "./resp.js";

export const TOO_MANY_CALLS =
  "this Locker has too many calls; make fewer calls at once, or wait longer";

export const LIMIT_CODES = ["QUOTA", "LIMIT", "OOM"];

/** Reports an error that another node or a new login may not give. */
export function isNodeError(reply: Reply): boolean {
  return reply instanceof ReplyError && ["LOADING", "BUSY", "NOAUTH"].includes(reply.code);
}

/** Returns what a push is about: the ID of a waiter, or the kind of the push and its pool. */
export function subjectOf({ items: [kind, name, waiter] }: Push): string {
  if (kind === "pool" || kind === "sync") return `${kind} ${name as string}`;
  return typeof waiter === "string" ? waiter : "";
}

/** Returns the grant or the error of a push that ends a wait, and undefined for any other. */
export function outcomeOf({ items: [kind, , , outcome = null] }: Push): Reply | undefined {
  if (kind === "refused") return typeof outcome === "string" ? new ReplyError(outcome) : null;
  return kind === "granted" ? outcome : undefined;
}

export function text(reply: Reply, field: string): string | undefined {
  const value = reply instanceof Map ? reply.get(field) : undefined;
  return typeof value === "string" ? value : undefined;
}

export function integer(reply: Reply, field: string): number | bigint | undefined {
  const value = reply instanceof Map ? reply.get(field) : undefined;
  return typeof value === "number" || typeof value === "bigint" ? value : undefined;
}

export function list(reply: Reply, field: string): Reply[] | undefined {
  const value = reply instanceof Map ? reply.get(field) : undefined;
  return Array.isArray(value) ? value : undefined;
}

/** Returns how long the reply to an open or a renewal keeps the session, or NaN for any other. */
export function leaseMs(reply: Reply): number {
  return Number(integer(reply, "deadline_ms")) - Number(integer(reply, "now_ms"));
}

/** Returns the error for a reply that has none of the forms of its command. */
export function asError(reply: Reply): ReplyError {
  return reply instanceof ReplyError ? reply : new ReplyError("ERR unexpected reply");
}

/** Returns the error for a reply that ends a call. `action` is what the call could not do. */
export function refusal(action: string, { code, text }: ReplyError): CoorddError {
  const kind = LIMIT_CODES.includes(code) ? UnavailableError : MisconfiguredError;
  return new kind(`cannot ${action}: ${text}`);
}

/** Returns an error unless a reply about a pool has the expected number of partitions. */
export function otherCount(pool: string, expected: number, reply: Reply): CoorddError | undefined {
  const count = integer(reply, "partitions");
  if (count === expected) return undefined;
  return new MisconfiguredError(`pool "${pool}" has ${count} partitions, not ${expected}`);
}

export function closedError(): LockerClosedError {
  return new LockerClosedError("the Locker is closed");
}

/** Describes a lock in a message. */
export function describe(names: readonly string[]): string {
  if (names.length === 1) return `"${names[0]}"`;
  const more = names.length > 3 ? ` and ${names.length - 3} more` : "";
  return `the lock on "${names.slice(0, 3).join('", "')}"${more}`;
}

export function busyError(
  names: readonly string[],
  reply: string,
  ownIds: ReadonlySet<string>,
): LockBusyError {
  let state = "busy";
  let holder: string | undefined;
  try {
    // The name and the owner come before the details, and may look like their start. In JSON, a
    // quote inside a string is escaped, so the last match is the right one.
    const json = reply.slice(reply.lastIndexOf(' {"name":'));
    const details = JSON.parse(json) as Partial<Record<string, string>>;
    holder = details.client || details.holder || undefined;
    if (details.session && ownIds.has(details.session)) {
      state = "held by another call of this Locker, and locks are not reentrant";
    } else if (holder) {
      state = `held by ${holder}`;
    }
    if (names.length > 1 && details.name) names = [details.name];
  } catch {
    // The lock is busy even if the details are missing.
  }
  return new LockBusyError(`${describe(names)} is ${state}`, holder);
}
