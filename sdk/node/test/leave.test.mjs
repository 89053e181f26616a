// How a worker stops: leave, close, and the pace of its hand-over.
import assert from "node:assert/strict";
import { test } from "node:test";

import { NotOwnerError } from "coordd";

import { inTurn, until } from "./fake-node.mjs";
import { LASTING, startFake, startOnNode, untilMoving } from "./pools.mjs";
import { turns } from "./scripted-cluster.mjs";
import { onLinux } from "./suspend.mjs";

/** Returns an object that gets the property `value` when the promise resolves. */
function watch(promise) {
  const result = {};
  void promise.then((value) => (result.value = value));
  return result;
}

/** Starts a block, and returns the function that ends it. */
async function enter(pool) {
  const [entered, end] = [Promise.withResolvers(), Promise.withResolvers()];
  void pool.serve("k", () => (entered.resolve(), end.promise));
  await entered.promise;
  return end.resolve;
}

test("leave waits for the work, and the locker keeps working", async (t) => {
  const { locker, pool } = startFake(t);
  assert.equal(await pool.leave(), true);
  assert.equal(pool.started, false);
  const run = pool.run(LASTING, untilMoving);
  const end = await enter(pool);
  assert.equal(pool.started, true);
  const left = pool.leave();
  assert.equal(pool.started, false);
  assert.equal(await pool.leave({ timeoutMs: 20 }), false);
  end();
  assert.equal(await left, true);
  const again = pool.run(LASTING);
  await run;
  await pool.serve("k", () => {});
  await Promise.all([pool.leave(), again]);
  await locker.withLock("a", { waitMs: 0 }, () => {});
  const route = await pool.owner("k");
  await assert.rejects(pool.serve("k", assert.fail), { route, message: /no call of run/ });
});

test("a leave directly after run stops it, and checks its options first", async (t) => {
  const { pool } = startFake(t);
  const run = pool.run(LASTING, assert.fail);
  await assert.rejects(pool.leave({ timeoutMs: -1 }), RangeError);
  await assert.rejects(pool.leave({ timeout: 1 }), TypeError);
  assert.deepEqual(await Promise.all([pool.leave(), run]), [true, undefined]);
  const second = pool.run(LASTING, assert.fail);
  assert.deepEqual(await Promise.all([pool.leave(), second]), [true, undefined]);
});

test("close waits for all workers together for 25 s, and only once", onLinux, async (t) => {
  const { locker, pool, pass, warnings } = startFake(t);
  const other = locker.pool("q", { partitions: 1 });
  locker.assign("q", 0);
  const runs = [pool.run(LASTING), other.run(LASTING)];
  const ends = [await enter(pool), await enter(other)];
  const closed = watch(locker.close());
  await pass(15_000);
  assert.deepEqual(closed, {});
  await pass(10_000);
  assert.deepEqual(closed, { value: undefined });
  await locker.close();
  assert.equal(warnings("close has stopped waiting").length, 2);
  for (const end of ends) end();
  await Promise.all(runs);
});

test("close does not wait after a leave that has timed out", async (t) => {
  const { locker, pool, warnings } = startFake(t);
  const run = pool.run(LASTING);
  const end = await enter(pool);
  assert.equal(await pool.leave({ timeoutMs: 0 }), false);
  await locker.close();
  assert.deepEqual(warnings("close"), []);
  end();
  await run;
});

for (const caller of ["work", "load", "save", "healthy", "block", "nested block"]) {
  test(`leave and close do not wait for the ${caller} that calls them`, async (t) => {
    const { locker, pool, warnings } = startFake(t);
    const other = locker.pool("q", { partitions: 1 });
    locker.assign("q", 0);
    const stopped = Promise.withResolvers();
    const stop = async () => {
      await turns();
      const left = await pool.leave({ timeoutMs: Infinity });
      await locker.close();
      stopped.resolve(left);
    };
    const options = ["load", "save", "healthy"].includes(caller) ? { [caller]: stop } : {};
    const runs = [
      pool.run({ ...LASTING, ...options }, caller === "work" ? stop : undefined),
      other.run(LASTING),
    ];
    if (caller === "block") await pool.serve("k", stop);
    if (caller === "nested block") await pool.serve("k", () => other.serve("k", stop));
    if (caller === "save") await pool.serve("k", () => locker.revoke("p", 0));
    assert.equal(await stopped.promise, false);
    await Promise.all(runs);
    assert.deepEqual(warnings("close"), []);
  });
}

test("leave waits if it is called after its block has ended, or by another pool", async (t) => {
  const { locker, pool } = startFake(t);
  const other = locker.pool("q", { partitions: 1 });
  locker.assign("q", 0);
  void pool.run(LASTING);
  void other.run(LASTING);
  assert.equal(await pool.serve("k", () => other.leave()), true);
  const left = Promise.withResolvers();
  await pool.serve("k", () => void setImmediate(() => left.resolve(pool.leave())));
  assert.equal(await left.promise, true);
});

for (const warmupMs of [0n, 30_000n, undefined]) {
  test(`the pace of a leave with a warm-up of ${warmupMs} ms`, onLinux, async (t) => {
    let [draining, isLeaving] = [[0n], false];
    const sync = (args) => {
      isLeaving ||= args.includes("LEAVING");
      if (args[args.indexOf("RELEASED") + 1] === "3") return { state: "left", owned: [] };
      return {
        state: isLeaving ? "leaving" : "active",
        owned: [0n, 7n, 1n, 7n, 2n, 7n],
        draining: isLeaving ? draining : [],
        ...(warmupMs !== undefined && { warmup_ms: warmupMs }),
      };
    };
    const { pool, pass } = await startOnNode(t, { "POOL.SYNC": sync }, 3);
    const parts = [];
    const run = pool.run(LASTING, (part) => (parts.push(part), untilMoving(part)));
    const moving = () => parts.filter((part) => part.moving.aborted).length;
    await until(() => parts.length === 3);
    await pass(3000);
    const began = performance.now();
    void pool.leave();
    await until(() => moving() > 0);
    assert.ok(moving() === 1 || performance.now() - began >= 1990);
    await pass(2000);
    assert.equal(moving(), warmupMs === 0n ? 3 : 1);
    draining = [0n, 1n, 2n];
    await pass(5000);
    await run;
  });
}

test("close in a handler that a function has set up waits for the hand-over", async (t) => {
  const { locker, pool } = startFake(t);
  const [stopped, closed] = [t.mock.fn(), Promise.withResolvers()];
  void pool.run(LASTING, async (part) => {
    setImmediate(() => locker.close().then(() => closed.resolve(stopped.mock.callCount())));
    await untilMoving(part);
    await turns();
    stopped();
  });
  assert.equal(await closed.promise, 1);
});

test("a function that returns after its own close is not logged", async (t) => {
  const { locker, pool, warnings } = startFake(t);
  await pool.run(LASTING, () => void locker.close());
  assert.deepEqual(warnings(), []);
});

test("a refusal while leaving is retried", async (t) => {
  const { node, pool } = await startOnNode(t);
  const run = pool.run(LASTING);
  await until(() => pool.started);
  const usual = node.answers["POOL.SYNC"];
  const refusals = inTurn(new Error("NOPERM no"), new Error("QUOTA no"));
  node.answers["POOL.SYNC"] = (args) => refusals() ?? usual(args);
  assert.deepEqual(await Promise.all([pool.leave(), run]), [true, undefined]);
  assert.equal(node.received("POOL.SYNC").filter((args) => args.includes("LEAVING")).length, 3);
});

test("a worker whose leave is refused for 10 s saves and ends", onLinux, async (t) => {
  const sync = (args) =>
    args.includes("LEAVING") ? new Error("NOPERM no") : { state: "active", owned: [0n, 7n] };
  const { node, pool, pass } = await startOnNode(t, { "POOL.SYNC": sync });
  const [save, mayReturn] = [t.mock.fn(), Promise.withResolvers()];
  let part;
  const run = watch(pool.run({ ...LASTING, save }, (given) => ((part = given), mayReturn.promise)));
  const refusal = () => {
    const count = node.received("POOL.SYNC").length;
    return until(() => node.received("POOL.SYNC").length > count + 1);
  };
  await until(() => part);
  await pool.leave({ timeoutMs: 0 });
  await refusal();
  assert.ok(!part.moving.aborted);
  await pass(10_000);
  await until(() => part.moving.aborted);
  await refusal();
  assert.deepEqual(node.received("SESSION.CLOSE"), []);
  mayReturn.resolve();
  await until(() => "value" in run);
  assert.deepEqual([save.mock.callCount(), node.received("SESSION.CLOSE").length], [1, 1]);
});

for (const [count, list] of [
  [2, /: 1$/],
  [21, /: 1, 2, .* 20$/],
  [320, /: 1, 2, .* 20 and 299 more$/],
]) {
  test(`a slow move of ${count} partitions is logged once`, onLinux, async (t) => {
    const { locker, pool, pass, warnings } = startFake(t, count);
    const stuck = Promise.withResolvers();
    let started = 0;
    void pool.run(LASTING, (part) => (started++, part.number ? stuck.promise : untilMoving(part)));
    await until(() => started === count);
    locker.revoke("p", 0);
    await pass(8000);
    for (let number = 1; number < count; number++) locker.revoke("p", number);
    await pass(5000);
    assert.deepEqual(warnings("must move"), []);
    await pass(5000);
    await pass(20_000);
    assert.equal(warnings("must move").length, 1);
    assert.match(warnings("must move")[0], list);
    stuck.resolve();
  });
}

test("a refusal during a move says that the table has this worker's own ID", async (t) => {
  const { locker, pool } = startFake(t);
  void pool.run(LASTING);
  const end = await enter(pool);
  locker.revoke("p", 0);
  const error = await pool.serve("k", assert.fail).catch((error) => error);
  assert.ok(error instanceof NotOwnerError);
  assert.match(error.message, /own ID.*one process/);
  end();
});
