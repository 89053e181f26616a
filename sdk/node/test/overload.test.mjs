// These tests answer each batch by hand, and move the clock, so that no backlog depends on speed.
import assert from "node:assert/strict";
import { test } from "node:test";

import { ScriptedCluster, turns } from "./scripted-cluster.mjs";
import { onLinux, suspend } from "./suspend.mjs";

const TOO_MANY = /this Locker has too many calls/;
const HOUR = 3_600_000;

const count = (batch, name) => batch.filter(([first]) => first === name).length;
const times = (n, call) => Array.from({ length: n }, (_, i) => call(i));
const failures = (calls) => calls.filter(({ error }) => error).map(({ error }) => error.message);

for (const closes of [300, 3000]) {
  test(`a renewal does not wait for ${closes} closes`, onLinux, async (t) => {
    const cluster = new ScriptedCluster(t);
    cluster.hold({ ttlMs: HOUR });
    const others = times(closes, () => cluster.hold({ ttlMs: 24 * HOUR }));
    await cluster.answerAll();
    for (const other of others) other.leave();
    await turns();
    await cluster.pass(0.4 * HOUR);
    const next = await cluster.renewals.answer();
    assert.equal(count(next, "SESSION.RENEW"), 1);
    assert.equal(count(next, "SESSION.CLOSE"), 127);
  });
}

test("the earliest deadline is renewed first, and closes keep their share", onLinux, async (t) => {
  const cluster = new ScriptedCluster(t);
  const leaving = times(100, () => cluster.hold({ ttlMs: 24 * HOUR }));
  times(600, () => cluster.hold({ ttlMs: 10 * HOUR }));
  await cluster.answerAll();
  await cluster.pass(3 * HOUR);
  cluster.hold({ ttlMs: 3 * HOUR });
  await cluster.answerAll();
  await cluster.pass(0.5 * HOUR); // the 600 are due
  await cluster.pass(0.6 * HOUR); // the last one is due, and has the earliest deadline
  for (const one of leaving) one.leave();
  await turns();
  const next = await cluster.renewals.answer();
  assert.equal(next.find(([name]) => name === "SESSION.RENEW")[1], "700");
  assert.equal(count(next, "SESSION.CLOSE"), 16);
});

test("acquires, opens and reads share a batch", async (t) => {
  const cluster = new ScriptedCluster(t);
  times(1000, () => cluster.hold());
  await turns();
  times(1000, () => cluster.read());
  const next = await cluster.acquires.answer();
  const names = ["LOCK.ACQUIRE", "SESSION.OPEN", "LOCK.INFO"];
  assert.deepEqual(
    names.map((name) => count(next, name)),
    [64, 32, 32],
  );
});

test("acquires that fill a batch with their names starve no read", async (t) => {
  const cluster = new ScriptedCluster(t);
  times(100, () => cluster.hold({}, times(1000, String)));
  await turns();
  cluster.read();
  assert.equal(count(await cluster.acquires.answer(), "LOCK.INFO"), 1);
});

for (const waiting of [128, 129]) {
  test(`opens are held back for more than a batch of renewals: ${waiting}`, onLinux, async (t) => {
    const cluster = new ScriptedCluster(t);
    times(128 + waiting, () => cluster.hold({ ttlMs: HOUR }));
    await cluster.answerAll();
    await cluster.pass(0.4 * HOUR);
    const late = cluster.hold();
    await turns();
    assert.equal(cluster.acquires.batch.length, waiting > 128 ? 0 : 1);
    await cluster.answerAll();
    assert.ok(late.hasEntered);
  });
}

for (const isAnswered of [true, false]) {
  test(`an open that is held back says why; answered: ${isAnswered}`, onLinux, async (t) => {
    const cluster = new ScriptedCluster(t);
    times(600, () => cluster.hold({ ttlMs: HOUR }));
    await cluster.answerAll();
    await cluster.pass(0.4 * HOUR);
    const late = cluster.hold();
    await turns();
    if (isAnswered) await cluster.renewals.answer();
    await cluster.pass(5000);
    assert.match(late.error.message, isAnswered ? TOO_MANY : /no reply in time/);
  });
}

/** Takes three round trips of this length, so that they are the median. */
async function measure(cluster, roundTripMs) {
  for (let i = 0; i < 3; i++) {
    cluster.read();
    await turns();
    suspend(roundTripMs);
    await cluster.acquires.answer();
  }
}

// Each call has 5 s. An open needs 250 ms and four round trips, and a read two.
for (const [kind, roundTripMs, calls, dropped] of [
  ["hold", 1300, 128, 0],
  ["hold", 1300, 129, 1],
  ["hold", 1300, 5000, 4872],
  ["hold", 800, 300, 0],
  ["read", 1800, 300, 0],
  ["read", 2500, 300, 172],
]) {
  const name = `${dropped} of ${calls} calls of ${kind} are dropped at ${roundTripMs} ms`;
  test(name, onLinux, async (t) => {
    const cluster = new ScriptedCluster(t);
    await measure(cluster, roundTripMs);
    const all = times(calls, () => cluster[kind]());
    await turns();
    for (let told = 1000; told < dropped; told += 1000) await cluster.pass(0);
    assert.equal(cluster.acquires.batch.length, 128);
    assert.equal(failures(all).length, dropped);
    for (const message of failures(all)) assert.match(message, TOO_MANY);
  });
}

test("one slow batch drops nothing", onLinux, async (t) => {
  const cluster = new ScriptedCluster(t);
  await measure(cluster, 0);
  cluster.read();
  await turns();
  suspend(4000);
  await cluster.acquires.answer();
  const all = times(300, () => cluster.hold());
  await cluster.answerAll();
  assert.ok(all.every(({ hasEntered }) => hasEntered));
});

test("slow batches before a pause drop nothing", onLinux, async (t) => {
  const cluster = new ScriptedCluster(t);
  await measure(cluster, 2000);
  await cluster.pass(1020);
  const all = times(300, () => cluster.hold());
  await cluster.answerAll();
  assert.ok(all.every(({ hasEntered }) => hasEntered));
});

test("batches that were refused slowly drop nothing", onLinux, async (t) => {
  const cluster = new ScriptedCluster(t);
  cluster.isLoading = true;
  cluster.read();
  await turns();
  for (let i = 0; i < 2; i++) {
    suspend(1500);
    await cluster.acquires.answer();
    cluster.engine.loop.run(() => cluster.engine.reconnectNow());
    await turns();
  }
  cluster.isLoading = false;
  const all = times(300, () => cluster.hold());
  await cluster.answerAll();
  assert.ok(all.every(({ hasEntered }) => hasEntered));
});

test("an acquire is dropped only if it has no place in the queue", onLinux, async (t) => {
  for (const hasPlace of [true, false]) {
    const cluster = new ScriptedCluster(t);
    cluster.isBusy = true;
    const all = times(300, () => cluster.hold({ waitMs: HOUR, ttlMs: 24 * HOUR }));
    await (hasPlace ? cluster.answerAll() : turns());
    await cluster.pass(HOUR);
    suspend(4800);
    await cluster.answerAll();
    const dropped = failures(all).filter((message) => TOO_MANY.test(message));
    assert.equal(dropped.length > 0, !hasPlace);
    assert.equal(cluster.sessions.size, 0);
  }
});

for (const kind of ["hold", "read"]) {
  for (const isAnswered of [true, false]) {
    test(
      `an unsent ${kind} blames the backlog only if answered: ${isAnswered}`,
      onLinux,
      async (t) => {
        const cluster = new ScriptedCluster(t);
        const all = times(600, () => cluster[kind]());
        await turns();
        if (isAnswered) await cluster.acquires.answer();
        await cluster.pass(5000);
        assert.equal(all.at(-1).error.name, "UnavailableError");
        assert.match(all.at(-1).error.message, isAnswered ? TOO_MANY : /no reply in time/);
      },
    );
  }
}

// This test is the last one, because the clock goes back after it.
test("beyond its capacity, a Locker completes most of that capacity", async (t) => {
  let clock = performance.now() + HOUR; // ahead of the uptime, so that only the test moves it
  t.mock.method(performance, "now", () => clock);
  const capacity = 64; // each call needs two of the 128 requests of a batch
  for (const load of [2, 10]) {
    const cluster = new ScriptedCluster(t);
    const completed = [];
    const messages = new Set();
    let total = 0;
    for (let trip = 0; trip < 22; trip++) {
      for (let i = 0; i < load * capacity; i++, clock += 400 / (load * capacity)) {
        const call = cluster.locker.withLock("a", { waitMs: 0 }, () => total++);
        call.catch(({ message }) => messages.add(message));
      }
      await Promise.all([cluster.renewals.answer(), cluster.acquires.answer()]);
      completed.push(total);
    }
    const share = (total - completed[11]) / (10 * capacity);
    assert.ok(share >= 0.8, `${share} of the capacity at a load of ${load}`);
    t.diagnostic(`${share} of the capacity at a load of ${load}`);
    assert.equal(messages.size, 1);
    assert.match([...messages][0], TOO_MANY);
    await cluster.answerAll();
  }
});
