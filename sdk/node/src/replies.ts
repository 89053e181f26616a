import { LockBusyError } from "./errors.js";
import { type Reply, ReplyError } from "./resp.js";

/** Errors that another node or a new login may not give. */
export const NODE_CODES = ["LOADING", "BUSY", "NOAUTH"];
export const LIMIT_CODES = ["QUOTA", "LIMIT", "OOM"];

export function text(reply: Reply, field: string): string | undefined {
  const value = reply instanceof Map ? reply.get(field) : undefined;
  return typeof value === "string" ? value : undefined;
}

export function integer(reply: Reply, field: string): number | bigint | undefined {
  const value = reply instanceof Map ? reply.get(field) : undefined;
  return typeof value === "number" || typeof value === "bigint" ? value : undefined;
}

/** Returns how long the reply to an open or a renewal keeps the session, or NaN for any other. */
export function leaseMs(reply: Reply): number {
  return Number(integer(reply, "deadline_ms")) - Number(integer(reply, "now_ms"));
}

/** Returns the error for a reply that has none of the forms of its command. */
export function asError(reply: Reply): ReplyError {
  return reply instanceof ReplyError ? reply : new ReplyError("ERR unexpected reply");
}

export function busyError(name: string, reply: string): LockBusyError {
  let holder: string | undefined;
  try {
    // The name and the owner come before the details, and may look like their start. In JSON, a
    // quote inside a string is escaped, so the last match is the right one.
    const json = reply.slice(reply.lastIndexOf(' {"name":'));
    const details = JSON.parse(json) as Partial<Record<string, string>>;
    holder = details.client || details.holder || undefined;
  } catch {
    // The lock is busy even if the details are missing.
  }
  return new LockBusyError(`"${name}" is ${holder ? `held by ${holder}` : "busy"}`, holder);
}
