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

/** Returns a text of the JSON object at the end of an error, unless it is missing or empty. */
export function detail({ text }: ReplyError, field: string): string | undefined {
  // A name, before the object or inside it, may look like its start.
  for (let end = text.length, start; end > 0; end = start - 1) {
    if ((start = text.lastIndexOf(' {"', end)) < 0) break;
    try {
      const value = (JSON.parse(text.slice(start)) as Record<string, unknown>)[field];
      return typeof value === "string" && value ? value : undefined;
    } catch {
      continue;
    }
  }
  return undefined;
}

export function busyError(
  names: readonly string[],
  error: ReplyError,
  ownIds: ReadonlySet<string>,
): LockBusyError {
  const holder = detail(error, "client") ?? detail(error, "holder");
  let state = holder ? `held by ${holder}` : "busy";
  if (ownIds.has(detail(error, "session") ?? "")) {
    state = "held by another call of this Locker, and locks are not reentrant";
  }
  const name = names.length > 1 ? detail(error, "name") : undefined;
  return new LockBusyError(`${describe(name ? [name] : names)} is ${state}`, holder);
}
