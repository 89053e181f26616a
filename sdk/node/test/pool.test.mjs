// What the conformance suite cannot see of pools: signals, warnings and long times.
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { FakeLocker, LockLostError, NotOwnerError } from "coordd";

import { xxhash64 } from "../dist/hash.js";
import { inTurn, until } from "./fake-node.mjs";
import { startFake, startOnNode } from "./pools.mjs";
import { turns } from "./scripted-cluster.mjs";
import { onLinux, suspend } from "./suspend.mjs";

const ID = { id: "w" };

test("the hash has the values of the protocol's page", () => {
  const page = readFileSync(new URL("../../../docs/protocol/pools.md", import.meta.url), "utf8");
  const rows = [...page.matchAll(/^\| (?:`(.*)`|Empty) \| `([0-9a-f]{16})` \| (\d+) \|$/gm)];
  assert.ok(rows.length >= 4);
  const pool = new FakeLocker().pool("p", { partitions: 1000 });
  for (const [, key = "", hash, partition] of rows) {
    assert.equal(xxhash64(Buffer.from(key)), BigInt(`0x${hash}`));
    assert.equal(pool.partition(key), Number(partition));
    assert.equal(pool.partition(Buffer.from(`x${key}`).subarray(1)), Number(partition));
  }
  assert.throws(() => pool.partition(17), TypeError);
});

test("a key with a lone surrogate is refused", async () => {
  const pool = new FakeLocker().pool("p", { partitions: 65_536 });
  const pair = "\u{1f600}";
  assert.equal(pool.partition(pair), pool.partition(Buffer.from(pair)));
  const refusal = { name: "TypeError", message: /lone surrogate/ };
  for (const key of [`a${pair[0]}`, `${pair[1]}a`]) {
    assert.throws(() => pool.partition(key), refusal);
    await assert.rejects(pool.serve(key, assert.fail), refusal);
    await assert.rejects(pool.owner(key), refusal);
  }
});

test("the controls of a fake have taken effect when they return", async (t) => {
  const { locker, pool } = startFake(t);
  assert.equal(locker.pool("p", { partitions: 1 }), pool);
  const run = pool.run(ID);
  assert.equal(await pool.serve("k", ({ name }) => name), "p/0");
  locker.revoke("p", 0);
  await assert.rejects(pool.serve("k", assert.fail), NotOwnerError);
  locker.assign("p", 0);
  await assert.rejects(
    pool.serve("k", () => locker.losePartition("p", 0)),
    LockLostError,
  );
  assert.throws(() => locker.revoke("p", 0), /not assigned/);
  assert.throws(() => locker.losePartition("p", 0), /no worker owns/);
  assert.throws(() => locker.assign("p", 1), RangeError);
  await Promise.all([locker.close(), run]);
});

test("a move aborts only moving, and obeying it is no failure", async (t) => {
  const { locker, pool, warnings } = startFake(t);
  let part;
  void pool.run(ID, (given) => sleep(60_000, undefined, { signal: (part = given).moving }));
  await until(() => part);
  await pool.serve("k", async ({ moving, signal, check }) => {
    locker.revoke("p", 0);
    await turns();
    assert.deepEqual([moving.aborted, signal.aborted], [true, false]);
    check(1000);
    assert.throws(() => check(10_000), /safe for only/);
  });
  assert.throws(part.check, /was handed over/);
  assert.ok(part.signal.reason instanceof LockLostError);
  assert.deepEqual(warnings(), []);
});

test("a new token waits for the work with the lost one", async (t) => {
  const { locker, pool } = startFake(t);
  const [tokens, first] = [[], Promise.withResolvers()];
  const work = ({ token, moving }) =>
    tokens.push(token) === 1 ? first.promise : once(moving, "abort");
  void pool.run(ID, work);
  await until(() => tokens.length === 1);
  locker.losePartition("p", 0);
  locker.assign("p", 0);
  const served = pool.serve("k", ({ token }) => token);
  await turns();
  assert.equal(tokens.length, 1);
  first.resolve();
  assert.ok((await served) > tokens[0]);
  await until(() => tokens[1] > tokens[0]);
});

test("a signal hands over before run rejects, and run may be called again", async (t) => {
  const { pool } = startFake(t);
  const [caller, steps] = [new AbortController(), []];
  const run = pool.run({ ...ID, signal: caller.signal }, async ({ moving, check }) => {
    const told = once(moving, "abort");
    caller.abort(new Error("cancelled"));
    await told;
    await sleep(20);
    check();
    steps.push("stopped");
  });
  await assert.rejects(run, /cancelled/);
  assert.deepEqual(steps, ["stopped"]);
  await new Promise((resolve) => void pool.run(ID, resolve));
});

test("serve notices a suspension before any timer does", onLinux, async (t) => {
  const { locker, pool } = startFake(t);
  void pool.run(ID);
  const work = ({ signal }) => {
    suspend(9000);
    assert.ok(signal.aborted);
    const refused = assert.rejects(pool.serve("k", assert.fail), NotOwnerError);
    locker.revoke("p", 0); // or the fake would wait for the next join
    return refused;
  };
  await assert.rejects(pool.serve("k", work), LockLostError);
});

test("work that outlasts its loss by 30 s fails the worker", onLinux, async (t) => {
  const { pool, warnings } = startFake(t);
  const stuck = Promise.withResolvers();
  let [hasStarted, error] = [false, undefined];
  pool.run(ID, () => ((hasStarted = true), stuck.promise)).catch((given) => (error = given));
  await until(() => hasStarted);
  suspend(9000);
  await until(() => warnings().length > 0);
  suspend(20_000);
  await sleep(600);
  assert.equal(error, undefined);
  suspend(10_000);
  await until(() => error);
  assert.match(String(error), /^CoorddError: .* still runs/);
  assert.equal(await pool.leave(), false);
  await assert.rejects(pool.run(ID), /already runs/);
  stuck.resolve();
});

test("a worker that may not renew does not keep joining", async (t) => {
  const refusal = new Error("NOPERM User u has no permissions to run the 'session.renew' command");
  const { pool } = await startOnNode(t, { "SESSION.RENEW": () => refusal });
  await assert.rejects(pool.run({ ...ID, ttlMs: 2000 }), /'session\.renew' command$/);
});

for (const command of ["HELLO", "SESSION.OPEN", "POOL.JOIN", "POOL.SYNC"]) {
  test(`a worker that has served waits out a refusal of ${command}`, async (t) => {
    const { node, pool } = await startOnNode(t, {});
    let error;
    pool.run({ ...ID, ttlMs: 3000 }).catch((given) => (error = given));
    await until(() => node.received("POOL.SYNC").length > 1);
    const usual = { ...node.answers };
    const refusal = new Error(command === "HELLO" ? "WRONGPASS no" : "NOPERM no");
    const [ended, count] = [new Error("NOSESSION no"), node.received(command).length];
    const sync = inTurn(ended);
    node.answers = { ...usual, [command]: () => refusal };
    node.answers["POOL.SYNC"] = (args) =>
      sync() ?? (command === "POOL.SYNC" ? refusal : usual["POOL.SYNC"](args));
    node.disconnect();
    await until(() => error || node.received(command).length > count + 3);
    if (command === "HELLO") await sleep(5000);
    node.answers = usual;
    const syncs = node.received("POOL.SYNC").length;
    await until(() => error || node.received("POOL.SYNC").length > syncs);
    assert.equal(error, undefined);
  });
}

test("a refused report is repeated", async (t) => {
  const refusals = inTurn(new Error("LOADING no"), new Error("QUOTA no"));
  const sync = (args) =>
    (args.includes("REPORT") ? refusals() : undefined) ?? {
      state: args.includes("LEAVING") ? "left" : "active",
      owned: [],
    };
  const { node, pool } = await startOnNode(t, { "POOL.SYNC": sync });
  const healthy = () => Promise.reject("é".repeat(200));
  void pool.run({ ...ID, healthy });
  const reports = () => node.received("POOL.SYNC").filter((args) => args.includes("REPORT"));
  await until(() => reports().length >= 3);
  const states = new Set(reports().map((args) => args.slice(6).join(" ")));
  assert.deepEqual([...states], [`REPORT 1 UNHEALTHY ${"é".repeat(128)}`]);
});

for (const code of ["LOADING", "LIMIT"]) {
  test(`a refusal in an outage with ${code} waits for no table`, async (t) => {
    const refuse = () => new Error(`${code} no`);
    const { node, pool } = await startOnNode(t, { "SESSION.OPEN": refuse, "POOL.WATCH": refuse });
    void pool.run(ID);
    await until(() => node.received("SESSION.OPEN").length > 1);
    // Waits would add up to more than the test's timeout.
    for (let i = 0; i < 50; i++) await assert.rejects(pool.serve("k", assert.fail), NotOwnerError);
  });
}

test("a router waits for its pool, and keeps its table after a refusal", async (t) => {
  const table = { incarnation: "1-0", partitions: 1n, from: 0n, version: 2n };
  const changes = [0n, "w", 2n ** 60n + 1n, 1n];
  const watch = inTurn(new Error("NOPOOL no"), { ...table, workers: ["w", "", "h:1"], changes });
  const answers = { "POOL.WATCH": watch, "POOL.TABLE": () => new Error("NOPERM no") };
  const { node, pool } = await startOnNode(t, answers);
  const route = await pool.owner("k", { waitMs: 60_000 });
  const expected = { partition: 0, worker: "w", address: "h:1", token: changes[2] };
  assert.deepEqual(route, { ...expected, incarnation: "1-0" });
  const newer = pool.owner("k", { newerThan: route, waitMs: 100 });
  await until(() => node.received("POOL.TABLE").length > 1);
  assert.deepEqual([await newer, await pool.owner("k")], [route, route]);
});

test("the start of many functions leaves the event loop time for renewals", async (t) => {
  const { locker } = startFake(t);
  const pool = locker.pool("large", { partitions: 1024 });
  for (let number = 0; number < pool.partitions; number++) locker.assign("large", number);
  let started = 0;
  void pool.run(ID, ({ moving }) => (started++, once(moving, "abort")));
  for (let before = 0; started < pool.partitions; before = started) {
    await new Promise(setImmediate);
    assert.ok(started - before <= 256, `${started - before} functions started in one turn`);
  }
});
