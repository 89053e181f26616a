import assert from "node:assert/strict";
import { test } from "node:test";

import { ScriptedCluster, turns } from "./scripted-cluster.mjs";
import { onLinux, suspend } from "./suspend.mjs";

/** Takes and releases a lock, and returns the last words of the commands, such as "open". */
async function cycle(cluster, options) {
  const from = cluster.commands.length;
  const hold = cluster.hold(options);
  hold.leave();
  await cluster.answerAll();
  assert.equal(hold.error, undefined);
  const names = cluster.commands.slice(from).map(([name]) => name.split(".")[1]);
  return names.join(" ").toLowerCase();
}

/** Returns a cluster whose Locker has the spare "2". */
async function withSpare(t) {
  const cluster = new ScriptedCluster(t);
  assert.equal(await cycle(cluster), "open acquire close");
  assert.equal(await cycle(cluster), "open acquire close open");
  return cluster;
}

/** Returns a cluster whose Locker has sent a close and the open of a spare. */
async function withOpeningSpare(t) {
  const cluster = new ScriptedCluster(t);
  await cycle(cluster);
  const hold = cluster.hold();
  await cluster.answerAll();
  hold.leave();
  await turns();
  assert.equal(cluster.renewals.batch[0][0], "SESSION.CLOSE");
  assert.equal(cluster.acquires.batch[0][0], "SESSION.OPEN");
  await cluster.renewals.answer();
  return cluster;
}

test("a busy Locker opens the next session with the close, and uses each once", async (t) => {
  const cluster = await withSpare(t);
  for (let i = 0; i < 3; i++) assert.equal(await cycle(cluster), "acquire close open");
  const acquires = cluster.commands.filter(([name]) => name === "LOCK.ACQUIRE");
  assert.equal(acquires.map(([, , , id]) => id).join(), "0,1,2,3,4");
});

test("a Locker that locks rarely, or with other TTLs, opens no spare", onLinux, async (t) => {
  const cluster = new ScriptedCluster(t);
  for (let i = 0; i < 3; i++) {
    assert.equal(await cycle(cluster), "open acquire close");
    await cluster.pass(1020);
  }
  for (const ttlMs of [10_000, 20_000, 10_000]) {
    assert.equal(await cycle(cluster, { ttlMs }), "open acquire close");
  }
});

test("a spare serves only its TTL", async (t) => {
  assert.equal(await cycle(await withSpare(t), { ttlMs: 10_000 }), "open acquire close");
});

test("a spare is closed after a second, and nothing follows", onLinux, async (t) => {
  const cluster = await withSpare(t);
  await cluster.pass(1020);
  await cluster.answerAll();
  assert.deepEqual(cluster.commands.at(-1), ["SESSION.CLOSE", "2", "secret"]);
  assert.equal(cluster.sessions.size, 0);
  assert.deepEqual(cluster.engine.calls, []);
});

test("a spare is not taken after a pause that its timer has not noticed", onLinux, async (t) => {
  const cluster = await withSpare(t);
  suspend(1020);
  await cluster.acquires.answer(); // reads the clock
  await cycle(cluster);
  assert.equal(cluster.commands.findLast(([name]) => name === "LOCK.ACQUIRE")[3], "3");
});

test("an acquire takes a spare that is still opening", async (t) => {
  assert.equal(await cycle(await withOpeningSpare(t)), "acquire close open");
});

test("an acquire whose spare is refused opens a session of its own, once", async (t) => {
  for (const isRefusedAgain of [false, true]) {
    const cluster = await withOpeningSpare(t);
    const hold = cluster.hold();
    cluster.refusesOpens = true;
    await cluster.acquires.answer();
    cluster.refusesOpens = isRefusedAgain;
    await cluster.answerAll();
    assert.equal(hold.error?.name, isRefusedAgain ? "UnavailableError" : undefined);
    assert.equal(hold.hasEntered, !isRefusedAgain);
  }
});

for (const start of [withSpare, withOpeningSpare]) {
  test(`close waits for the close of a spare: ${start.name}`, async (t) => {
    const cluster = await start(t);
    const left = cluster.locker.close().then(() => cluster.sessions.size);
    await turns();
    await cluster.answerAll();
    assert.equal(await left, 0);
  });
}

test("a move to another cluster closes a spare", async (t) => {
  const cluster = await withSpare(t);
  cluster.engine.loop.run(() => cluster.engine.onClusterChanged());
  await cluster.answerAll();
  assert.equal(cluster.sessions.size, 0);
});

test("a failed acquire, a lost block and a closed Locker open no spare", async (t) => {
  t.mock.method(process, "emitWarning", () => {});
  for (const spoil of [
    (cluster) => (cluster.isBusy = true),
    (cluster) => cluster.answerAll().then(() => cluster.engine.onClusterChanged()),
    (cluster) => cluster.answerAll().then(() => cluster.locker.close()),
  ]) {
    const cluster = await withSpare(t);
    const hold = cluster.hold();
    await spoil(cluster);
    hold.leave();
    await cluster.answerAll();
    assert.equal(cluster.sessions.size, 0);
  }
});

test("a frequent job has a spare, as a lock does", async (t) => {
  const cluster = new ScriptedCluster(t);
  for (const spares of [0, 1, 1]) {
    await Promise.all([cluster.locker.once("job", 1, {}, () => {}), cluster.answerAll()]);
    assert.equal(cluster.sessions.size, spares);
  }
});
