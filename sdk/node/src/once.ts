import { types } from "node:util";

import { checkOptions, inRange } from "./arguments.js";
import { checkName, COMMON_TYPES, lockClaim, type Run } from "./claims.js";
import type { Engine } from "./engine.js";
import { LockBusyError } from "./errors.js";
import { ALREADY_DONE } from "./job.js";
import type { Spares } from "./spares.js";
import { DAY_MS, exactNow } from "./time.js";
import type { Held, OnceOptions, Outcome } from "./types.js";
import { withHold } from "./work.js";

/** Clients of 0.14 find a mark under the name of its job, this text and its tick. */
const SEPARATOR = "#once:";
const TYPES = { ...COMMON_TYPES, keepMs: "number" };
const MAX_KEEP_MS = 400 * DAY_MS;

/** Runs the work under the job's lock unless its run is done, and then marks the run. */
export async function once(
  engine: Engine,
  spares: Spares,
  name: string,
  tickOrPeriod: unknown,
  options: OnceOptions,
  work: (held: Held) => unknown,
): Promise<Outcome> {
  checkOptions(options, TYPES);
  const { keepMs, waitMs = 0, ttlMs, maxHoldMs, meta, signal } = options;
  const claim = lockClaim(checkName(name), { waitMs, ttlMs, maxHoldMs, meta, signal });
  const run = (claim.run = runOf(name, tickOrPeriod));
  if (keepMs !== undefined) {
    run.words.push("KEEP", Math.ceil(inRange("keepMs", keepMs, 500, MAX_KEEP_MS)));
  }
  let hasLock = false;
  try {
    await withHold(engine, spares, claim, (context) => {
      hasLock = true;
      return context.run(async (held) => refuseUnstarted(await work(held)));
    });
    return "ran";
  } catch (error) {
    if (error === ALREADY_DONE) return "already-done";
    if (hasLock || !(error instanceof LockBusyError)) throw error;
    return "running-elsewhere";
  }
}

function runOf(name: string, given: unknown): Run {
  if (typeof given === "object" && given !== null && "periodMs" in given) {
    checkOptions(given, { periodMs: "number" });
    const periodMs = Math.ceil(inRange("periodMs", given.periodMs, 1000, MAX_KEEP_MS));
    return { words: ["PERIOD", periodMs], calledAt: exactNow() };
  }
  const tick = typeof given === "bigint" || Number.isSafeInteger(given) ? String(given) : given;
  if (typeof tick !== "string" || !tick || tick.includes(SEPARATOR)) {
    throw new TypeError(
      `give { periodMs }, or a tick: an integer, or a non-empty string without "${SEPARATOR}"`,
    );
  }
  checkName(name + SEPARATOR + tick, `NAME${SEPARATOR}TICK`);
  return { words: ["TICK", tick] };
}

/** Throws for a result that only describes work, so that its run is not marked. */
function refuseUnstarted(result: unknown): void {
  if (typeof result !== "object" || result === null) return;
  const has = (key: PropertyKey) => typeof Reflect.get(result, key) === "function";
  const tag: unknown = Reflect.get(result, Symbol.toStringTag);
  if (types.isGeneratorObject(result) || tag === "Iterator Helper") {
    throw new TypeError("the work has returned an iterator, which has not run; iterate it there");
  }
  // Clients of message brokers have `subscribe` too, so that alone is no sign.
  const interop = (Symbol as { observable?: symbol }).observable ?? "@@observable";
  if (has("subscribe") && (has(interop) || has("pipe") || tag === "Observable")) {
    throw new TypeError("the work has returned an observable, which has not run; await its end");
  }
}
