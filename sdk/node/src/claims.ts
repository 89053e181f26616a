import { checkBytes, checkCount, checkOptions, inRange } from "./arguments.js";
import type { Context } from "./context.js";
import type { Command } from "./resp.js";
import { DAY_MS } from "./time.js";
import type { LockOptions, PermitOptions, WeightedPermitOptions } from "./types.js";

const DEFAULT_TTL_MS = 30_000;
const MAX_NAME_BYTES = 4096;
/** The longest names still fit into the 4 MiB of one request. */
const MAX_NAMES = 1000;
const MAX_META_BYTES = 1024;
const MAX_PERMITS = 65_535;

/** The options of every call that takes a lock. */
export const COMMON_TYPES = {
  waitMs: "number",
  ttlMs: "number",
  maxHoldMs: "number",
  meta: "string",
  signal: "object",
};
const PERMIT_TYPES = { ...COMMON_TYPES, atLeastMs: "number", weight: "number" };
const LOCK_TYPES = { ...COMMON_TYPES, atLeastMs: "number", shared: "boolean" };

/** What to acquire. Its functions throw a TypeError or a RangeError for a bad argument. */
export interface Claim {
  names: readonly string[];
  /** The acquire command, without its session and its wait. */
  command: Command;
  waitMs: number;
  ttlMs: number;
  /** It is Infinity without a limit. */
  maxHoldMs: number;
  signal: AbortSignal | undefined;
  /** Only the lock of a scheduled job has a run. */
  run?: Run;
  /** That of the caller, if the Locker has a hook. */
  context?: Context;
}

/** The run of a scheduled job that a call of `once` asks for. */
export interface Run {
  /** TICK or PERIOD, and KEEP, with their values. */
  words: (string | number)[];
  /** When the call began. Only a period has it. */
  calledAt?: number;
}

export function lockClaim(given: string | readonly string[], options: LockOptions): Claim {
  checkOptions(options, LOCK_TYPES);
  const names = Array.isArray(given) ? distinct(given) : [checkName(given)];
  if (names.length === 1) {
    return claim(names, ["LOCK.ACQUIRE", ...names, ...(options.shared ? ["SHARED"] : [])], options);
  }
  inRange("the number of distinct names", names.length, 1, MAX_NAMES);
  if (options.shared) throw new TypeError("a lock on several names cannot be shared");
  return claim(names, ["LOCK.MACQUIRE", names.length, ...names], options);
}

export function permitClaim(name: string, limit: number, options: WeightedPermitOptions): Claim {
  checkOptions(options, PERMIT_TYPES);
  checkCount("limit", limit, MAX_PERMITS);
  const { weight = 1 } = options;
  checkCount("weight", weight, limit);
  const permits = weight > 1 ? ["PERMITS", weight] : [];
  return claim([checkName(name)], ["SEMAPHORE.ACQUIRE", name, limit, ...permits], options);
}

export function checkName(name: unknown, what = "name"): string {
  if (typeof name !== "string" || !name) throw new TypeError(`${what} must be a non-empty string`);
  inRange(`the length of ${what} in bytes`, Buffer.byteLength(name), 1, MAX_NAME_BYTES);
  return name;
}

/** Compares the bytes that are sent, so that all languages call their guards in one order. */
function distinct(names: readonly string[]): string[] {
  const byBytes = new Map<string, string>();
  for (const name of names) {
    const isAscii = Buffer.byteLength(checkName(name)) === name.length;
    byBytes.set(isAscii ? name : Buffer.from(name).toString("latin1"), name);
  }
  return [...byBytes.keys()].sort().map((bytes) => byBytes.get(bytes)!);
}

function claim(names: string[], command: Command, options: PermitOptions): Claim {
  const { waitMs, atLeastMs = 0, meta = "", signal } = options;
  inRange("waitMs", waitMs, 0, Infinity);
  const ttlMs = Math.ceil(inRange("ttlMs", options.ttlMs ?? DEFAULT_TTL_MS, 500, DAY_MS));
  let maxHoldMs = Infinity;
  if (options.maxHoldMs !== undefined) {
    maxHoldMs = Math.ceil(inRange("maxHoldMs", options.maxHoldMs, 500, DAY_MS));
    command.push("MAXHOLD", maxHoldMs);
  }
  if (inRange("atLeastMs", atLeastMs, 0, DAY_MS)) command.push("ATLEAST", Math.ceil(atLeastMs));
  if (atLeastMs > maxHoldMs) throw new RangeError("atLeastMs must not be above maxHoldMs");
  if (meta) command.push("META", checkBytes("meta", meta, 0, MAX_META_BYTES));
  return { names: Object.freeze(names), command, waitMs, ttlMs, maxHoldMs, signal };
}
