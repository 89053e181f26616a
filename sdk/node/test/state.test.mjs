// The state of a partition: load and save.
import assert from "node:assert/strict";
import { test } from "node:test";

import { LockLostError, NotOwnerError } from "coordd";

import { until } from "./fake-node.mjs";
import { LASTING, startFake, startOnNode, untilMoving } from "./pools.mjs";
import { turns } from "./scripted-cluster.mjs";
import { onLinux } from "./suspend.mjs";

test("load comes before the work and the blocks, and save after them", async (t) => {
  const { locker, pool, warnings } = startFake(t);
  const steps = [];
  const load = async ({ state }) => (await turns(), steps.push(`load ${state}`), steps);
  const work = async (part) => (await untilMoving(part), part.state.push("work"));
  const save = async ({ state, check, signal }) => {
    await turns();
    check();
    state.push(`save ${(await pool.owner("k")).worker} ${signal.aborted}`);
  };
  void pool.run({ ...LASTING, load, save }, work);
  await pool.serve("k", async ({ state }) => {
    locker.revoke("p", 0);
    await turns();
    state.push("block");
  });
  await pool.leave();
  assert.deepEqual(steps, ["load undefined", "work", "block", "save w false"]);
  assert.deepEqual(warnings(), []);
});

test("save needs no load, and its failure does not hold up the move", async (t) => {
  const { pool, warnings } = startFake(t);
  const save = t.mock.fn(() => assert.fail("the disk is full"));
  void pool.run({ ...LASTING, save });
  assert.equal(await pool.serve("k", ({ state }) => state), undefined);
  assert.equal(await pool.leave(), true);
  assert.equal(save.mock.callCount(), 1);
  assert.equal(warnings("the disk is full").length, 1);
});

test("a loss before or during a move prevents save, and a new token loads again", async (t) => {
  const { locker, pool } = startFake(t);
  const saved = [];
  void pool.run({ ...LASTING, load: ({ token }) => token, save: ({ state }) => saved.push(state) });
  for (const isMoving of [false, true]) {
    const lose = () => (isMoving && locker.revoke("p", 0), locker.losePartition("p", 0));
    await assert.rejects(pool.serve("k", lose), LockLostError);
    locker.assign("p", 0);
  }
  const token = await pool.serve("k", ({ token }) => token);
  await pool.leave();
  assert.deepEqual(saved, [token]);
});

test("a move refuses the blocks that wait for load, and saves what it then returns", async (t) => {
  const { locker, pool } = startFake(t);
  const [loaded, save] = [Promise.withResolvers(), t.mock.fn()];
  void pool.run({ ...LASTING, load: () => loaded.promise, save }, assert.fail);
  await until(() => pool.started);
  let error;
  pool.serve("k", assert.fail).catch((given) => (error = given));
  await turns();
  locker.revoke("p", 0);
  await turns();
  assert.equal(error.route.worker, "w");
  loaded.resolve("state");
  await pool.leave();
  assert.equal(save.mock.calls[0].arguments[0].state, "state");
});

test("serve waits 5 s for load", onLinux, async (t) => {
  const { pool, pass } = startFake(t);
  const loaded = Promise.withResolvers();
  void pool.run({ ...LASTING, load: () => loaded.promise });
  await until(() => pool.started);
  let error;
  pool.serve("k", assert.fail).catch((given) => (error = given));
  await pass(2500);
  assert.equal(error, undefined);
  await pass(2500);
  assert.ok(error instanceof NotOwnerError);
  assert.equal(error.route.worker, "w");
  assert.match(error.message, /not loaded/);
  loaded.resolve();
});

test("a failing load is repeated and reported until it succeeds", async (t) => {
  const sync = (args) => ({ state: args.includes("LEAVING") ? "left" : "active", owned: [0n, 7n] });
  const { node, pool, warnings } = await startOnNode(t, { "POOL.SYNC": sync });
  const report = () => node.received("POOL.SYNC").at(-1).slice(8).join(" ");
  const load = () => (report() === "STARTED FAILING 1" ? "state" : assert.fail("no database"));
  const state = await new Promise((resolve) => {
    void pool.run({ ...LASTING, load }, (part) => (resolve(part.state), untilMoving(part)));
  });
  assert.equal(state, "state");
  assert.ok(warnings("no database").length >= 3);
  await until(() => report() === "STARTED");
});

test("a load that never succeeds is not saved, and ends with the move", async (t) => {
  const { pool, warnings } = startFake(t);
  const [save, work] = [t.mock.fn(), t.mock.fn()];
  void pool.run({ ...LASTING, load: () => assert.fail("no database"), save }, work);
  await until(() => warnings("no database").length > 1);
  assert.equal(await pool.leave(), true);
  assert.equal(save.mock.callCount() + work.mock.callCount(), 0);
});

test("with a fake, serve waits for a run that begins later", async (t) => {
  const { pool } = startFake(t);
  const served = pool.serve("k", ({ state }) => state);
  await turns();
  void pool.run({ ...LASTING, load: () => "state" });
  assert.equal(await served, "state");
});
