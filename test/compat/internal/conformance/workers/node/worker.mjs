// The worker for the Node.js package. The package's doc.go describes the protocol.
import process from "node:process";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

import {
  FakeLocker,
  LockBusyError,
  Locker,
  LockerClosedError,
  LockLostError,
  MisconfiguredError,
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
  [RangeError, "argument"],
  [TypeError, "argument"],
  [CancelError, "cancelled"],
  [WorkError, "work"],
];
const lockers = new Map();
const holds = new Map();

function emit({ id }, event, fields = {}) {
  const line = new URLSearchParams({ id, event, at_us: Date.now() * 1000, ...fields });
  process.stdout.write(`${line}\n`);
}

function describe(error) {
  return {
    kind: kinds.find(([type]) => error instanceof type)?.[1] ?? "other",
    message: String(error),
    holder: error.holder ?? "",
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
  emit(command, "entered", { token: held.token, names: held.names.join("\n") });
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
    if ("tick" in command) left.outcome = await locker.once(names, command.tick, options, run);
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

const operations = {
  hold,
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
    const control = () =>
      ["down", "up"].includes(command.do)
        ? locker.setAvailable(command.do === "up")
        : locker[command.do](command.name);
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
  operations[command.op](command);
});
emit({ id: "worker" }, "ready");
