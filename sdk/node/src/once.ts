import { checkOptions, inRange } from "./arguments.js";
import { checkName, type Claim, COMMON_TYPES, lockClaim } from "./claims.js";
import type { Engine } from "./engine.js";
import { LockBusyError } from "./errors.js";
import { Marker } from "./marker.js";
import { readLock } from "./query.js";
import type { Spares } from "./spares.js";
import { DAY_MS } from "./time.js";
import type { Held, OnceOptions, Outcome } from "./types.js";
import { withHold } from "./work.js";

/** The clients of all languages use the same marks. */
const SEPARATOR = "#once:";
const TYPES = { ...COMMON_TYPES, keepMs: "number" };

/** Runs the work under the job's lock unless its tick has a mark, and then sets the mark. */
export async function once(
  engine: Engine,
  spares: Spares,
  name: string,
  tick: unknown,
  options: OnceOptions,
  work: (held: Held) => unknown,
): Promise<Outcome> {
  checkOptions(options, TYPES);
  const { keepMs = DAY_MS, waitMs = 0, ttlMs, maxHoldMs, meta, signal } = options;
  const job = lockClaim(checkName(name), { waitMs, ttlMs, maxHoldMs, meta, signal });
  const markName = checkName(name + SEPARATOR + tickText(tick), `NAME${SEPARATOR}TICK`);
  const atLeastMs = inRange("keepMs", keepMs, 500, DAY_MS);
  const mark = { ...lockClaim(markName, { waitMs: 0, ttlMs, atLeastMs }), isMark: true };
  const isMarked = async () => !(await readLock(engine, markName, signal)).isFree;

  if (await isMarked()) return "already-done";
  let hasLock = false;
  try {
    return await withHold(engine, spares, job, async (context) => {
      hasLock = true;
      if (await isMarked()) return "already-done";
      await context.run(work);
      await setMark(engine, mark);
      return "ran";
    });
  } catch (error) {
    if (hasLock || !(error instanceof LockBusyError)) throw error;
    return (await isMarked()) ? "already-done" : "running-elsewhere";
  }
}

function tickText(tick: unknown): string {
  if (typeof tick === "bigint" || Number.isSafeInteger(tick)) return String(tick);
  if (typeof tick === "string" && tick && !tick.includes(SEPARATOR)) return tick;
  throw new TypeError(`tick must be an integer, or a non-empty string without "${SEPARATOR}"`);
}

function setMark(engine: Engine, mark: Claim): Promise<void> {
  return new Promise((resolve) => engine.loop.run(() => new Marker(engine, mark, resolve).start()));
}
