import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { createRequire } from "node:module";
import os from "node:os";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { inspect } from "node:util";

import * as imported from "coordd";

import { Acquire } from "../dist/acquire.js";
import { Pipeline } from "../dist/pipeline.js";
import { FakeNode, inTurn, SILENCE, until } from "./fake-node.mjs";

const { Locker, LockBusyError, LockLostError, MisconfiguredError, UnavailableError } = imported;
const QUEUED = { queued: 1n, waiter: "5-0" };
const nothing = () => {};

/** Each acquire gets a place of its own, whose ID is that of its session. */
const ownPlaces = {
  "LOCK.ACQUIRE": ([, , waiter]) => ({ queued: 1n, waiter }),
  "LOCK.AWAIT": ([, waiter]) => ({ queued: 1n, waiter }),
};

async function start(t, answers, options) {
  const node = await FakeNode.start(t, answers);
  return [node, new Locker({ endpoints: node.address, ...options })];
}

test("import and require give the same classes", () => {
  const required = Object.entries(createRequire(import.meta.url)("coordd"));
  assert.ok(required.length > 0);
  for (const [name, value] of required) assert.equal(imported[name], value);
});

test("a cycle sends only its own commands", async (t) => {
  const [node, locker] = await start(t, {}, { user: "app", password: "pw" });
  const options = { waitMs: 0, ttlMs: 9000.5, atLeastMs: 0.5, shared: true };
  assert.equal(await locker.withLock("a", options, () => "result"), "result");
  const [[, , , name]] = node.received("SESSION.OPEN");
  assert.match(name, new RegExp(`^\\S+\\[${process.pid}\\] locker.test.mjs$`));
  const sent = node.commands.map((command) => command.join(" "));
  const greeting = ["AUTH app pw", "HELLO 3", "INFO coordd"];
  const cycle = [
    `SESSION.OPEN PX 9001 NAME ${name}`,
    "LOCK.ACQUIRE a SHARED ATLEAST 1 SESSION 0 secret OWNER hold",
    "SESSION.CLOSE 0 secret",
  ];
  const expected = [...greeting, ...greeting, "CLIENT CAPA WITHDRAW-WAITS", ...cycle];
  assert.deepEqual(sent.sort(), expected.sort());
});

test("tokens keep all 64 bits", async (t) => {
  const tokens = [1n, 2n ** 32n, 2n ** 53n + 1n, 10n ** 18n + 1n, 2n ** 63n - 1n, 2n ** 64n - 1n];
  const [, locker] = await start(t, {
    "LOCK.ACQUIRE": inTurn(...tokens.map((token) => ({ token }))),
  });
  for (const token of tokens) {
    assert.equal(await locker.withLock("a", { waitMs: 0 }, (held) => held.token), token);
  }
});

test("bad arguments are refused before anything is sent", async (t) => {
  const [node, locker] = await start(t);
  const day = 86_400_000;
  for (const [options, type] of [
    [undefined, TypeError],
    [{}, TypeError],
    [{ waitMs: "5" }, TypeError],
    [{ waitMs: 0, atLeast: 5 }, TypeError],
    [{ waitMs: 0, shared: "false" }, TypeError],
    [{ waitMs: 0, signal: new AbortController() }, TypeError],
    [{ waitMs: -1 }, RangeError],
    [{ waitMs: NaN }, RangeError],
    [{ waitMs: 0, ttlMs: 499 }, RangeError],
    [{ waitMs: 0, ttlMs: day + 1 }, RangeError],
    [{ waitMs: 0, atLeastMs: -1 }, RangeError],
    [{ waitMs: 0, atLeastMs: day + 1 }, RangeError],
    [{ waitMs: 0, maxHoldMs: 499 }, RangeError],
    [{ waitMs: 0, maxHoldMs: day + 1 }, RangeError],
    [{ waitMs: 0, maxHoldMs: 500, atLeastMs: 501 }, RangeError],
    [{ waitMs: 0, meta: 1 }, TypeError],
    [{ waitMs: 0, meta: "é".repeat(512) + "a" }, RangeError],
    [{ waitMs: 0, keepMs: 1000 }, TypeError],
  ]) {
    await assert.rejects(locker.withLock("a", options, nothing), type, inspect(options));
  }
  await assert.rejects(locker.withLock("", { waitMs: 0 }, nothing), TypeError);
  await assert.rejects(locker.withLock("é".repeat(2048) + "a", { waitMs: 0 }, nothing), RangeError);
  await assert.rejects(locker.withLock("a", { waitMs: 0 }), TypeError);
  await assert.rejects(locker.withPermit("a", 0, { waitMs: 0 }, nothing), RangeError);
  await assert.rejects(locker.withPermit("a", 65_536, { waitMs: 0 }, nothing), RangeError);
  await assert.rejects(locker.withPermit("a", 1.5, { waitMs: 0 }, nothing), RangeError);
  await assert.rejects(locker.withPermit("a", 1, { waitMs: 0, shared: true }, nothing), TypeError);
  for (const weight of [0, 4, 1.5, NaN]) {
    await assert.rejects(locker.withPermit("a", 3, { waitMs: 0, weight }, nothing), RangeError);
  }
  await assert.rejects(locker.withPermit("a", 3, { waitMs: 0, weight: "2" }, nothing), TypeError);
  await assert.rejects(locker.withLock("a", { waitMs: 0, weight: 1 }, nothing), TypeError);
  for (const names of [[], [""], ["a", 1], new Set("a"), Array.from(Array(1001).keys(), String)]) {
    await assert.rejects(locker.withLock(names, { waitMs: 0 }, nothing), /TypeError|RangeError/);
  }
  await assert.rejects(
    locker.withLock(["a", "b"], { waitMs: 0, shared: true }, nothing),
    TypeError,
  );
  for (const tick of ["", "a#once:b", 1.5, 2 ** 53, undefined, new Date(), { periodMs: "1" }]) {
    await assert.rejects(locker.once("a", tick, {}, nothing), TypeError);
  }
  for (const options of [
    { keepMs: 499 },
    { keepMs: 400 * day + 1 },
    { waitMs: -1 },
    { ttlMs: 1 },
  ]) {
    await assert.rejects(locker.once("a", 1, options, nothing), RangeError);
  }
  await assert.rejects(locker.once("a", 1, { atLeastMs: 1 }, nothing), TypeError);
  await assert.rejects(locker.once(["a"], 1, {}, nothing), TypeError);
  await assert.rejects(locker.once("a".repeat(4090), 1, {}, nothing), RangeError);
  await assert.rejects(locker.holder(""), TypeError);
  assert.throws(() => new Locker({ onEvent: "log" }), TypeError);
  assert.deepEqual(node.commands, []);
  await locker.once("a".repeat(4089), 1, { keepMs: 500, meta: "é".repeat(512) }, nothing);
  await locker.withPermit("é".repeat(2048), 1, { waitMs: 0, ttlMs: day, atLeastMs: day }, nothing);
});

test("each refusal has its class of error, and closes the session", async (t) => {
  for (const [text, expected] of [
    ['HELD a {"name":"a","client":"host[1] job","holder":"session 1"}', { holder: "host[1] job" }],
    ['HELD a {"name":"a","client":"","holder":"a Redis key"}', { holder: "a Redis key" }],
    ["HELD a", LockBusyError],
    ...["QUOTA", "LIMIT", "OOM"].map((code) => [`${code} a`, UnavailableError]),
    ...["NOPERM", "CONFLICT", "ERR"].map((code) => [`${code} a`, MisconfiguredError]),
  ]) {
    const [node, locker] = await start(t, { "LOCK.ACQUIRE": () => new Error(text) });
    await assert.rejects(locker.withLock("a", { waitMs: 0 }, assert.fail), expected, text);
    assert.equal(node.received("SESSION.CLOSE").length, 1);
  }
});

test("a wait whose grant was taken away begins again with a new session", async (t) => {
  const [node, locker] = await start(t, {
    "LOCK.ACQUIRE": inTurn(QUEUED),
    "LOCK.AWAIT": () => new Error("NOTHELD it was forced"),
  });
  await locker.withLock("a", { waitMs: Infinity }, nothing);
  assert.deepEqual(node.received("SESSION.CLOSE").flat(), ["0", "secret", "1", "secret"]);
});

test("a quota does not end a wait", async (t) => {
  const quota = new Error("QUOTA too many requests");
  const [node, locker] = await start(t, {
    "LOCK.ACQUIRE": () => QUEUED,
    "LOCK.AWAIT": inTurn(quota, quota),
  });
  await locker.withLock("a", { waitMs: Infinity }, nothing);
  assert.equal(node.received("LOCK.ACQUIRE").length, 1);
});

test("the work's own error is thrown, and carries the loss", async (t) => {
  const [, locker] = await start(t, { "SESSION.RENEW": () => new Error("NOSESSION ended") });
  const own = new Error("own");
  for (const thrown of [own, Object.freeze(new Error("frozen")), "text", undefined]) {
    const held = locker.withLock("a", { waitMs: 0, ttlMs: 1000 }, async ({ signal }) => {
      await until(() => signal.aborted);
      throw thrown;
    });
    assert.equal(await held.then(assert.fail, (error) => error), thrown);
  }
  assert.ok(own.lockLost instanceof LockLostError);
});

test("a hold is not safe after its work", async (t) => {
  const [, locker] = await start(t);
  const { check, signal } = await locker.withLock("a", { waitMs: 0 }, (held) => held);
  assert.throws(check, LockLostError);
  assert.match(signal.reason.stack, /^LockLostError: /);
});

test("the caller's signal aborts the work's, and releases nothing", async (t) => {
  const [node, locker] = await start(t);
  const caller = new AbortController();
  await locker.withLock("a", { waitMs: 0, signal: caller.signal }, async ({ signal, check }) => {
    caller.abort("stop");
    assert.equal(signal.reason, "stop");
    await locker.withLock("b", { waitMs: 0 }, nothing);
    check();
    assert.deepEqual(node.received("SESSION.CLOSE"), [["1", "secret"]]);
  });
});

test("the loss of an outer hold cancels an inner acquire", async (t) => {
  const [node, locker] = await start(t, { "LOCK.ACQUIRE": () => SILENCE });
  const outer = new AbortController();
  const reason = new LockLostError("outer");
  const held = locker.withLock("a", { waitMs: Infinity, signal: outer.signal }, assert.fail);
  await until(() => node.received("LOCK.ACQUIRE").length > 0);
  outer.abort(reason);
  await assert.rejects(held, (error) => error === reason);
  assert.equal(node.received("SESSION.OPEN").length, 1);
});

test("a session that opens after its cancel is closed", async (t) => {
  const caller = new AbortController();
  const [node, locker] = await start(t, { "SESSION.OPEN": () => caller.abort() });
  const held = locker.withLock("a", { waitMs: 0, signal: caller.signal }, assert.fail);
  await assert.rejects(held, { name: "AbortError" });
  await until(() => node.received("SESSION.CLOSE").length === 1);
  assert.deepEqual(node.received("LOCK.ACQUIRE"), []);
});

test("many waits share one listener on a signal, and two connections", async (t) => {
  const [node, locker] = await start(t, ownPlaces);
  const shared = new AbortController();
  const options = { waitMs: Infinity, signal: shared.signal };
  const waits = Array.from({ length: 300 }, () => locker.withLock("a", options, assert.fail));
  await until(() => node.received("LOCK.ACQUIRE").length >= 300);
  assert.equal(getEventListeners(shared.signal, "abort").length, 1);
  shared.abort("stop");
  for (const { reason } of await Promise.allSettled(waits)) assert.equal(reason, "stop");
  assert.equal(node.sockets.size, 2);
});

test("a burst of waits overfills no connection, also if a further one is slow", async (t) => {
  // A hundredth of the real limit.
  for (const name of ["reserve", "unreserve"]) {
    const original = Pipeline.prototype[name];
    t.mock.method(Pipeline.prototype, name, function () {
      for (let i = 0; i < 100; i++) original.call(this);
    });
  }
  const waits = new Map();
  let allOpened;
  const opened = new Promise((resolve) => (allOpened = resolve));
  const [node, locker] = await start(t, {
    ...ownPlaces,
    INFO: inTurn(undefined, undefined, opened),
    "LOCK.ACQUIRE": ([, , waiter], socket) => {
      waits.set(socket, (waits.get(socket) ?? new Set()).add(waiter));
      return { queued: 1n, waiter };
    },
  });
  const options = { waitMs: Infinity, ttlMs: 3_600_000 };
  const all = Array.from({ length: 600 }, () => locker.withLock("a", options, assert.fail));
  const settled = Promise.allSettled(all);
  await until(() => node.sessions >= all.length);
  allOpened();
  const sizes = () => [...waits.values()].map(({ size }) => size);
  await until(() => sizes().reduce((a, b) => a + b) >= all.length);
  const most = Math.max(...sizes());
  await Promise.all([locker.close(), settled]);
  await until(() => node.sockets.size === 0);
  assert.ok(most <= 80, `${most} waits on one connection`);
});

for (const isOverQuota of [false, true]) {
  test(`a wait asks for its push after a reconnect; over a quota: ${isOverQuota}`, async (t) => {
    const [node, locker] = await start(t, { ...ownPlaces });
    const held = locker.withLock("a", { waitMs: Infinity }, nothing);
    await until(() => node.received("LOCK.AWAIT").length > 0);
    if (isOverQuota) node.answers["LOCK.ACQUIRE"] = () => new Error("QUOTA too many waiters");
    node.disconnect();
    node.commands.length = 0;
    const subscribes = (command) => command.at(-1) === "ASYNC";
    await until(() => node.commands.filter(subscribes).length === (isOverQuota ? 2 : 1));
    node.grant("0");
    await held;
    assert.equal(
      node.commands.findLast(subscribes)[0],
      isOverQuota ? "LOCK.AWAIT" : "LOCK.ACQUIRE",
    );
    assert.deepEqual(node.received("SESSION.OPEN"), []);
  });
}

test("a waiter that leaves a silent node keeps its place", async (t) => {
  const [node, locker] = await start(t, {
    "LOCK.ACQUIRE": inTurn(QUEUED),
    "LOCK.AWAIT": () => SILENCE,
  });
  await locker.withLock("a", { waitMs: Infinity }, nothing);
  await until(() => node.received("QUIT").length > 0);
});

test("renewals have a connection before and during the work", async (t) => {
  const [node, locker] = await start(t, { INFO: inTurn(undefined, sleep(200)) });
  await locker.withLock("a", { waitMs: Infinity, ttlMs: 3_600_000 }, async () => {
    assert.equal(node.received("INFO").length, 2);
    node.disconnect();
    await until(() => node.received("INFO").length === 3);
  });
});

test("the clock is read in proportion to the holds", async (t) => {
  const [, locker] = await start(t);
  const uptime = t.mock.method(os, "uptime");
  for (const count of [100, 1000]) {
    uptime.mock.resetCalls();
    const cycle = () => locker.withLock("a", { waitMs: Infinity }, nothing);
    await Promise.all(Array.from({ length: count }, cycle));
    assert.ok(uptime.mock.callCount() < 8 * count, `${uptime.mock.callCount()} for ${count}`);
  }
});

test("a loss is reported as a warning of the process", async (t) => {
  const [, locker] = await start(t, { "SESSION.RENEW": () => new Error("NOSESSION ended") });
  const warn = t.mock.method(process, "emitWarning", nothing);
  const work = ({ signal }) => until(() => signal.aborted);
  const loss = await locker.withLock("a", { waitMs: 0, ttlMs: 3000 }, work).catch((error) => error);
  const messages = warn.mock.calls.map((call) => call.arguments[0]);
  assert.deepEqual(messages, [loss.message]);
});

test("an unexpected error reaches the caller, and costs no lock", async (t) => {
  const [node, locker] = await start(t);
  const cause = new TypeError("a fault of the package");
  await locker.withLock("held", { waitMs: 0, ttlMs: 9000 }, async ({ check }) => {
    const fault = t.mock.method(Acquire.prototype, "handle", () => assert.fail(cause));
    const failed = locker.withLock("a", { waitMs: Infinity }, assert.fail);
    await assert.rejects(failed, { name: "CoorddError", cause });
    fault.mock.restore();
    await locker.withLock("a", { waitMs: Infinity }, nothing);
    await until(() => node.received("SESSION.RENEW").length > 0);
    check();
  });
});

test("a locker and its errors do not show the password", async (t) => {
  const quote = (args) => new Error(`ERR unknown command 'AUTH', with args: ${args}`);
  const [, locker] = await start(t, { AUTH: quote }, { password: "hunter2" });
  const error = await locker.withLock("a", { waitMs: 0 }, assert.fail).catch((error) => error);
  assert.ok(error instanceof MisconfiguredError);
  assert.doesNotMatch(inspect([locker, error], { depth: null, showHidden: true }), /hunter2/);
});
