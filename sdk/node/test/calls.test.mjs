// What several names, once, holder and close send, and how they take each reply.
import assert from "node:assert/strict";
import { describe, test } from "node:test";

import { FakeLocker, Locker, LockerClosedError } from "coordd";

import { FakeNode, inTurn, SILENCE, until } from "./fake-node.mjs";
import { ScriptedCluster, turns } from "./scripted-cluster.mjs";

const nothing = () => {};
const NOW = { waitMs: 0 };

async function start(t, answers, options) {
  const node = await FakeNode.start(t, answers);
  return [node, new Locker({ endpoints: node.address, ...options })];
}

test("names are sent once each, in the order of their bytes", async (t) => {
  const [node, locker] = await start(t);
  const sorted = ["B", "a", "é", "\uff21", "\u{1f512}"];
  const given = [...sorted, "a"].reverse();
  assert.deepEqual(await locker.withLock(given, NOW, ({ names }) => names), sorted);
  assert.deepEqual(node.received("LOCK.MACQUIRE")[0].slice(0, 7), ["5", ...sorted, "SESSION"]);
  assert.equal(given[0], "a");
  await locker.withLock(["a", "a"], { waitMs: 0, shared: true, meta: "m" }, nothing);
  assert.deepEqual(node.received("LOCK.ACQUIRE")[0].slice(0, 4), ["a", "SHARED", "META", "m"]);
});

test("a weight is sent only above 1", async (t) => {
  const [node, locker] = await start(t);
  for (const weight of [1, 3]) await locker.withPermit("a", 3, { waitMs: 0, weight }, nothing);
  const sent = node
    .received("SEMAPHORE.ACQUIRE")
    .map((args) => args.join(" ").split(" SESSION")[0]);
  assert.deepEqual(sent, ["a 3", "a 3 PERMITS 3"]);
});

test("an error abbreviates 1,000 names, and blames no permission for a name", async (t) => {
  const refusal = () => new Error("NOPERM No permissions to access a key");
  const [, locker] = await start(t, { "LOCK.MACQUIRE": refusal, "LOCK.INFO": refusal });
  const names = Array.from({ length: 2000 }, (_, i) => `name${i % 1000}`);
  const message = /^.{1,80} and 997 more: NOPERM No permissions to access a key$/;
  await assert.rejects(locker.withLock(names, NOW, assert.fail), { message });
  await assert.rejects(locker.holder("a"), { name: "MisconfiguredError", message: /a key$/ });
});

test("holder reads each kind of lock, without a session", async (t) => {
  const first = { client: "h[1] p", token: 2n ** 60n + 1n, meta: "é" };
  const former = { ...first, meta: "former", kept: "at_least" };
  const answers = inTurn(
    new Error("LOADING no leader"),
    { state: "held", token: 9n, holders: [first] },
    { state: "held", token: 9n, holders: [former] },
    { state: "held", token: 9n, holders: [former, first] },
    { state: "held", token: 9n, holders: [] },
    { state: "reserved", token: 0n, holders: [former] },
    "OK",
    new Error("QUOTA too many requests"),
  );
  const [node, locker] = await start(t, { "LOCK.INFO": answers });
  assert.deepEqual(await locker.holder("a"), first);
  assert.deepEqual(await locker.holder("a"), first);
  assert.deepEqual(node.received("LOCK.INFO").at(-1), ["a"]);
  assert.deepEqual(await locker.holder("a"), { client: "", token: 9n, meta: "" });
  assert.equal(await locker.holder("a"), undefined);
  await assert.rejects(locker.holder("a"), { name: "MisconfiguredError" });
  await assert.rejects(locker.holder("a"), { name: "UnavailableError" });
  assert.equal(node.sessions, 0);
});

test("once takes the lock with one request, and marks and closes with another", async (t) => {
  const [node, locker] = await start(t);
  assert.equal(await locker.once("job", 12n, { keepMs: 5000 }, nothing), "ran");
  assert.equal(await locker.once("job", { periodMs: 1000 }, { ttlMs: 9000 }, nothing), "ran");
  const sent = node.commands.filter(([name]) => /^LOCK|^JOB|CLOSE$/.test(name));
  assert.deepEqual(
    sent.map((command) => command.join(" ").replace(/AGE \d+/, "AGE n")),
    [
      "LOCK.ACQUIRE job TICK 12 KEEP 5000 SESSION 0 secret OWNER hold",
      "JOB.DONE job 7 TICK 12 KEEP 5000 SESSION 0 secret OWNER hold CLOSE",
      "LOCK.ACQUIRE job PERIOD 1000 AGE n SESSION 1 secret OWNER hold",
      "JOB.DONE job 7 PERIOD 1000 BEGAN 5 SESSION 1 secret OWNER hold CLOSE",
    ],
  );
});

test("done marks the run once, and the end marks it again, also after an error", async (t) => {
  const [node, locker] = await start(t);
  let late;
  const work = async ({ done }) => {
    done();
    await until(() => node.received("JOB.DONE").length > 0);
    (late = done)();
    throw new Error("the clean-up fails");
  };
  await assert.rejects(locker.once("job", { periodMs: 1000 }, { keepMs: 5000 }, work), /clean-up/);
  await assert.rejects(locker.once("job", 1, {}, ({ done }) => ((late = done), assert.fail())));
  late();
  await locker.withLock("a", NOW, ({ done }) => done());
  const mark = "job 7 PERIOD 1000 KEEP 5000 BEGAN 5 SESSION 0 secret OWNER hold";
  const sent = node.received("JOB.DONE").map((args) => args.join(" "));
  assert.deepEqual(sent, [`${mark} HOLD`, `${mark} CLOSE`]);
});

test("done has written the mark when it returns", async (t) => {
  const cluster = new ScriptedCluster(t);
  const work = ({ done }) => (done(), assert.equal(cluster.commands.at(-1).at(-1), "HOLD"));
  const call = cluster.locker.once("job", 1, {}, work);
  await cluster.answerAll();
  assert.equal(await call, "ran");
});

test("done marks the run after a loss", async (t) => {
  t.mock.method(process, "emitWarning", nothing);
  const [node, locker] = await start(t, { "SESSION.RENEW": () => new Error("NOSESSION no") });
  const work = async ({ done, waitLost }) => {
    await waitLost();
    done();
    await until(() => node.received("JOB.DONE").length > 0);
  };
  assert.equal(await locker.once("job", 1, { ttlMs: 2000 }, work), "ran");
});

test("an early mark is repeated only after a temporary refusal, and never warns", async (t) => {
  const warn = t.mock.method(process, "emitWarning", nothing);
  const answers = inTurn(...["QUOTA no", "LOADING no", "ERR syntax"].map((text) => Error(text)));
  const [node, locker] = await start(t, { "JOB.DONE": answers });
  const work = async ({ done, check }) => {
    done();
    await until(() => node.received("JOB.DONE").length === 3);
    const [logins, renewals] = ["HELLO", "SESSION.RENEW"].map((one) => node.received(one).length);
    await until(() => node.received("SESSION.RENEW").length > renewals);
    assert.deepEqual(
      [node.received("JOB.DONE").length, node.received("HELLO").length],
      [3, logins],
    );
    check();
  };
  assert.equal(await locker.once("job", 1, { ttlMs: 6000 }, work), "ran");
  assert.ok(!warn.mock.calls.some((call) => call.arguments[0].includes('"job"')));
});

test("a refusal of the last mark is no warning if the early one was stored", async (t) => {
  const warn = t.mock.method(process, "emitWarning", nothing);
  const [, locker] = await start(t, { "JOB.DONE": inTurn("OK", new Error("NOPERM no")) });
  assert.equal(await locker.once("job", 1, {}, ({ done }) => done()), "ran");
  assert.ok(!warn.mock.calls.some((call) => call.arguments[0].includes("has no mark")));
});

test("with a fake, done skips the waiting calls of its run, and keeps the lock", async () => {
  const locker = new FakeLocker();
  await locker.once("job", 1, {}, async ({ done }) => {
    const waiting = locker.once("job", 1, { waitMs: 60_000 }, assert.fail);
    await turns();
    done();
    assert.equal(await waiting, "already-done");
    assert.equal(await locker.once("job", 2, {}, assert.fail), "running-elsewhere");
  });
});

test("once refuses a grant for which the run was not checked", async (t) => {
  const acquires = inTurn({ queued: 1n, waiter: "7-0" }, { token: 7n });
  const answers = { "LOCK.ACQUIRE": acquires, "LOCK.AWAIT": () => ({ token: 7n }) };
  const [node, locker] = await start(t, answers);
  for (const waitMs of [60_000, 0]) {
    const call = locker.once("job", 1, { waitMs }, assert.fail);
    await assert.rejects(call, { name: "MisconfiguredError" });
  }
  assert.equal(node.received("SESSION.CLOSE").length, 2);
});

test("a mark is repeated while that can help, and its failure is a warning", async (t) => {
  const warn = t.mock.method(process, "emitWarning", nothing);
  const [quota, loading] = [new Error("QUOTA too many requests"), new Error("LOADING no leader")];
  for (const [answer, ttlMs, failures] of [
    [inTurn(quota, loading), 30_000, 0],
    [() => new Error("NOPERM no"), 30_000, 1],
    [() => quota, 2000, 1],
  ]) {
    warn.mock.resetCalls();
    const [node, locker] = await start(t, { "JOB.DONE": answer });
    assert.equal(await locker.once("job", 1, { ttlMs }, nothing), "ran");
    const messages = warn.mock.calls.map((call) => call.arguments[0]);
    assert.equal(messages.filter((text) => text.includes("has no mark")).length, failures);
    assert.equal(node.received("SESSION.CLOSE").length, failures);
  }
});

test("neither a close nor a cancel skips the mark of finished work", async (t) => {
  const [node, locker] = await start(t);
  const caller = new AbortController();
  const work = () => (caller.abort(), locker.close());
  assert.equal(await locker.once("job", 1, { signal: caller.signal }, work), "ran");
  assert.equal(node.received("JOB.DONE").length, 1);
  await until(() => node.sockets.size === 0);
});

describe("a silent cluster", { concurrency: true }, () => {
  test("makes holder unavailable", async (t) => {
    const [, locker] = await start(t, { "LOCK.INFO": () => SILENCE });
    await assert.rejects(locker.holder("a"), { name: "UnavailableError" });
  });

  test("does not delay the close of a read", async (t) => {
    const [, locker] = await start(t, { "LOCK.INFO": () => SILENCE });
    await Promise.all([assert.rejects(locker.holder("a"), LockerClosedError), locker.close()]);
  });

  test("does not make close hang", async (t) => {
    const silence = () => SILENCE;
    const [node, locker] = await start(t, { "LOCK.ACQUIRE": silence, "SESSION.CLOSE": silence });
    const held = locker.withLock("a", { waitMs: Infinity, ttlMs: 3000 }, assert.fail);
    await until(() => node.received("LOCK.ACQUIRE").length > 0);
    await Promise.all([assert.rejects(held, LockerClosedError), locker.close()]);
  });
});

test("the connections of a closed locker end with its last block", async (t) => {
  const [node, locker] = await start(t);
  await locker.withLock("a", { waitMs: 0, ttlMs: 3000 }, async () => {
    await locker.close();
    await until(() => node.received("SESSION.RENEW").length > 0);
    assert.deepEqual(node.received("SESSION.CLOSE"), []);
  });
  const began = performance.now();
  await until(() => node.sockets.size === 0);
  assert.ok(performance.now() - began < 20_000); // an idle connection would last for 30 s
  assert.equal(node.received("SESSION.CLOSE").length, 1);
});
