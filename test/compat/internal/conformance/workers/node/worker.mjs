// The worker for the Node.js package. The package's doc.go describes the protocol.
import { AsyncLocalStorage } from "node:async_hooks";
import { Buffer } from "node:buffer";
import { once } from "node:events";
import process from "node:process";
import { createInterface } from "node:readline";
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";

import {
  CoorddError,
  FakeLocker,
  LockBusyError,
  Locker,
  LockerClosedError,
  LockLostError,
  MisconfiguredError,
  NotOwnerError,
  ParkedError,
  UnavailableError,
} from "coordd";

class WorkError extends Error {}
class CancelError extends Error {}

const kinds = [
  [LockBusyError, "busy"],
  [LockLostError, "lost"],
  [UnavailableError, "unavailable"],
  [MisconfiguredError, "misconfigured"],
  [LockerClosedError, "closed"],
  [NotOwnerError, "not_owner"],
  [ParkedError, "parked"],
  [CoorddError, "base"],
  [RangeError, "argument"],
  [TypeError, "argument"],
  [CancelError, "cancelled"],
  [WorkError, "work"],
];
const lockers = new Map();
const holds = new Map();
/** The state of each health check, by the ID of its run. */
const healths = new Map();
/** The last route for each Locker, pool and key. */
const routes = new Map();
/** The ID of the command. */
const contexts = new AsyncLocalStorage({ defaultValue: "" });

function emit({ id }, event, fields = {}) {
  const head = { id, event, at_us: Date.now() * 1000, context: contexts.getStore() };
  const line = new URLSearchParams({ ...head, ...fields });
  process.stdout.write(`${line}\n`);
}

function describe(error) {
  return {
    kind: kinds.find(([type]) => error instanceof type)?.[1] ?? "other",
    message: String(error),
    holder: error.holder ?? "",
    worker: error.route?.worker ?? "",
    address: error.route?.address ?? "",
    carries_loss: Number(error.lockLost instanceof LockLostError),
  };
}

function outcome(call) {
  try {
    call();
    return { kind: "ok" };
  } catch (error) {
    return describe(error);
  }
}

const optional = (text) => (text === undefined ? undefined : Number(text));

/** Sleeps without letting a timer run. */
function block(ms = 0) {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, Number(ms));
}

async function work(command, held) {
  const order = new Promise((leave) => holds.set(command.id, { held, leave }));
  held.signal.addEventListener("abort", () => {
    if (held.signal.reason instanceof LockLostError) emit(command, "signalled");
  });
  emit(command, "entered", {
    token: held.token,
    names: held.names?.join("\n"),
    partition: held.number,
    state: held.state ?? "",
  });
  if (command.inside) await callInside(command, "block");
  if (command.work_ms) return sleep(Number(command.work_ms));
  const { block_ms: blockMs, fail } = await order;
  block(blockMs);
  if (fail) throw new WorkError();
}

async function hold(command) {
  const locker = lockers.get(command.locker);
  const options = {
    waitMs: command.wait_ms === "-1" ? Infinity : optional(command.wait_ms),
    ttlMs: optional(command.ttl_ms),
    atLeastMs: optional(command.at_least_ms),
    maxHoldMs: optional(command.max_hold_ms),
    keepMs: optional(command.keep_ms),
    meta: command.meta,
    weight: optional(command.weight),
  };
  if (command.shared) options.shared = true;
  if (command.cancel_after_us) {
    const controller = new AbortController();
    setTimeout(() => controller.abort(new CancelError()), command.cancel_after_us / 1000).unref();
    options.signal = controller.signal;
  }
  const run = (held) => work(command, held);
  const names = command.names === "" ? [] : (command.names?.split("\n") ?? command.name);
  try {
    const left = { kind: "ok" };
    const schedule =
      "period_ms" in command ? { periodMs: Number(command.period_ms) } : command.tick;
    if (schedule !== undefined) left.outcome = await locker.once(names, schedule, options, run);
    else if (command.limit) await locker.withPermit(names, Number(command.limit), options, run);
    else await locker.withLock(names, options, run);
    emit(command, "left", left);
  } catch (error) {
    emit(command, "left", describe(error));
  }
}

function hook(command, { kind, names, ms, error }) {
  const fields = { kind, names: names.join("\n"), ms: Math.round(ms) };
  emit(command, "hook", { ...fields, error: error ? describe(error).kind : "" });
  if (command.hook_fails) throw new Error("the hook fails");
  return command.hook_ms && sleep(Number(command.hook_ms), undefined, { ref: false });
}

const poolOf = ({ locker, pool, partitions }) =>
  lockers.get(locker).pool(pool, { partitions: Number(partitions) });

/** Reports an event with the outcome of a call, and with the fields that the call returns. */
async function answer(command, event, call) {
  try {
    emit(command, event, { kind: "ok", ...(await call()) });
  } catch (error) {
    emit(command, event, describe(error));
  }
}

async function leavePool(command) {
  const left = await poolOf(command).leave({ timeoutMs: optional(command.timeout_ms) });
  return { has_left: Number(left) };
}

async function callInside(command, place) {
  if (command.inside !== place) return;
  const call = command.calls === "leave" ? leavePool(command) : lockers.get(command.locker).close();
  emit(command, "called", await call);
}

function emitAbout(command, event, { number: partition, token, state = "" }, fields) {
  emit(command, event, { partition, token, state, ...fields });
}

const lossOf = ({ check }) => ({ lost: Number(outcome(check).kind !== "ok") });

/** Returns a function that throws in its first calls for each partition. */
function failAtFirst(times = 0) {
  const calls = new Map();
  return ({ number }) => {
    calls.set(number, (calls.get(number) ?? 0) + 1);
    if (calls.get(number) <= Number(times)) throw new WorkError();
  };
}

function partitionLoad(command) {
  const fail = failAtFirst(command.load_fail_times);
  return async (part) => {
    emitAbout(command, "loading", part);
    await callInside(command, "load");
    await sleep(Number(command.load_ms ?? 0));
    fail(part);
    emitAbout(command, "loaded", part);
    return `state-${part.token}`;
  };
}

async function save(command, part) {
  emitAbout(command, "saving", part);
  await callInside(command, "save");
  await sleep(Number(command.save_ms ?? 0));
  emitAbout(command, "saved", part, lossOf(part));
  if (command.save_fails) throw new WorkError();
}

function partitionWork(command) {
  const fail = failAtFirst(command.fail_times);
  return async (part) => {
    const { name, check, moving } = part;
    emitAbout(command, "started", part, { name });
    fail(part);
    if (command.returns) return;
    await callInside(command, "function");
    let checked = 0;
    if (command.watch) {
      for (let began = Date.now(); outcome(check).kind === "ok"; began = Date.now()) {
        checked = began;
        await sleep(1);
      }
    } else if (command.busy) {
      for (; !moving.aborted; await nextTurn()) block(1);
    } else {
      if (!moving.aborted) await once(moving, "abort");
      emitAbout(command, "moving", part, lossOf(part));
      await sleep(Number(command.stop_ms ?? 0));
    }
    emitAbout(command, "stopped", part, { checked_us: checked * 1000 });
  };
}

async function isHealthy(command) {
  const health = healths.get(command.id);
  const { state } = health;
  health.context = contexts.getStore();
  health.calls++;
  if (state === "hang") health.hung++;
  if (state === "hang-once" || state === "call") health.state = "ok";
  if (state === "call") await callInside(command, "health");
  if (state === "hang-once") await new Promise(() => {});
  while (health.state === "hang") await sleep(20, undefined, { ref: false });
  if (!["ok", "fail"].includes(health.state)) throw new WorkError(health.state);
  return health.state === "ok";
}

const operations = {
  hold,
  pool_run(command) {
    const { worker: id, address } = command;
    healths.set(command.id, { state: command.health, calls: 0, hung: 0, context: "" });
    const healthy = command.health && (() => isHealthy(command));
    const options = { id, address, healthy, ttlMs: optional(command.ttl_ms) };
    if (command.load) options.load = partitionLoad(command);
    if (command.save) options.save = (part) => save(command, part);
    const run = () =>
      poolOf(command).run(options, command.no_work ? undefined : partitionWork(command));
    return answer(command, "left", run);
  },
  pool_health(command) {
    const health = healths.get(command.run);
    health.state = command.is ?? health.state;
    emit(command, "health", health);
  },
  pool_leave: (command) => answer(command, "pool_left", () => leavePool(command)),
  pool_started(command) {
    emit(command, "readiness", { started: Number(poolOf(command).started) });
  },
  pool_serve: (command) =>
    answer(command, "left", () =>
      poolOf(command).serve(command.key, (part) => work(command, part)),
    ),
  pool_owner: (command) =>
    answer(command, "route", async () => {
      const id = [command.locker, command.pool, command.key].join("\n");
      const newerThan = command.newer && routes.get(id);
      const options = { newerThan, waitMs: optional(command.wait_ms) };
      const route = await poolOf(command).owner(command.key, options);
      routes.set(id, route);
      return route;
    }),
  pool_partition: (command) =>
    answer(command, "partition", () => ({
      partition: poolOf(command).partition(command.key ?? Buffer.from(command.hex, "hex")),
    })),
  locker(command) {
    const { endpoints, user, password } = command;
    const { tls_ca: tlsCa, client_cert: clientCert, client_key: clientKey } = command;
    const onEvent = command.hook ? (event) => hook(command, event) : undefined;
    const options = { endpoints, user, password, tlsCa, clientCert, clientKey, onEvent };
    const make = () => (command.fake ? new FakeLocker({ onEvent }) : new Locker(options));
    const made = outcome(() => lockers.set(command.id, make()));
    emit(command, "made", made);
  },
  fake(command) {
    const locker = lockers.get(command.locker);
    const control = () => {
      if (["down", "up"].includes(command.do)) return locker.setAvailable(command.do === "up");
      if (!("pool" in command)) return locker[command.do](command.name);
      const method = command.do === "lose_partition" ? "losePartition" : command.do;
      return locker[method](command.pool, Number(command.partition));
    };
    emit(command, "faked", outcome(control));
  },
  async holder(command) {
    try {
      const holder = await lockers.get(command.locker).holder(command.name);
      emit(command, "holder", { kind: "ok", found: Number(holder !== undefined), ...holder });
    } catch (error) {
      emit(command, "holder", describe(error));
    }
  },
  async close(command) {
    await lockers.get(command.locker).close();
    emit(command, "closed");
  },
  done(command) {
    holds.get(command.id).held.done();
    emit(command, "did");
  },
  async wait_lost(command) {
    const lost = await holds.get(command.id).held.waitLost(optional(command.timeout_ms));
    emit(command, "waited", { lost: Number(lost) });
  },
  check(command) {
    const { check } = holds.get(command.id).held;
    const checked = outcome(() => check(Number(command.margin_ms)));
    emit(command, "checked", checked);
  },
  watch(command) {
    const { check } = holds.get(command.id).held;
    emit(command, "watching");
    let safe = 0;
    for (let began = Date.now(); outcome(check).kind === "ok"; began = Date.now()) {
      safe = began;
      block(1);
    }
    emit(command, "watched", { safe_us: safe * 1000 });
  },
  block(command) {
    block(command.block_ms);
    emit(command, "blocked");
  },
  leave: (command) => holds.get(command.id).leave(command),
  exit: () => process.exit(0),
};

createInterface({ input: process.stdin }).on("line", (line) => {
  const command = Object.fromEntries(new URLSearchParams(line));
  contexts.run(command.id, () => operations[command.op](command));
});
emit({ id: "worker" }, "ready");
