import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";

import { FakeLocker, Locker } from "coordd";

import { exactNow } from "../dist/time.js";
import { FakeNode } from "./fake-node.mjs";
import { turns } from "./scripted-cluster.mjs";
import { suspend } from "./suspend.mjs";

/** A Locker compares its timers with the clock at least this often. */
const TICK_MS = 510;

/** The options of a worker whose session outlasts the times that a test skips. */
export const LASTING = { id: "w", ttlMs: 3_600_000 };

export const untilMoving = ({ moving }) => moving.aborted || once(moving, "abort");

function fixture(t, locker, partitions) {
  const warn = t.mock.method(process, "emitWarning", () => {});
  t.after(() => locker.close());
  return {
    locker,
    pool: locker.pool("p", { partitions }),
    /** Returns the warnings so far that contain a text. */
    warnings: (text = "") =>
      warn.mock.calls.map((call) => call.arguments[0]).filter((one) => one.includes(text)),
    /** Moves the clock, and resolves when the timers that are then due have run. */
    async pass(ms) {
      await turns();
      suspend(ms);
      exactNow();
      await sleep(TICK_MS);
      await turns();
    },
  };
}

/** Returns a fake whose worker will own all partitions of the pool "p". */
export function startFake(t, partitions = 1) {
  const started = fixture(t, new FakeLocker(), partitions);
  for (let number = 0; number < partitions; number++) started.locker.assign("p", number);
  return started;
}

/** Returns a pool on a node that accepts its worker, and by default gives it no partition. */
export async function startOnNode(t, answers = {}, partitions = 1) {
  const joined = () => ({ incarnation: "1-0", partitions: BigInt(partitions), start_ms: 0n });
  const sync = (args) => ({ state: args.includes("LEAVING") ? "left" : "active", owned: [] });
  let locker;
  t.after(() => locker.close()); // before the node stops
  const node = await FakeNode.start(t, { "POOL.JOIN": joined, "POOL.SYNC": sync, ...answers });
  locker = new Locker({ endpoints: node.address });
  return { node, ...fixture(t, locker, partitions) };
}
