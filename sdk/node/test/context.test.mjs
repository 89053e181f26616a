// Which values of an AsyncLocalStorage a user's functions see, and how long they are kept.
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { test } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

import { Locker } from "coordd";

import { FakeNode, until } from "./fake-node.mjs";
import { LASTING, startFake, untilMoving } from "./pools.mjs";
import { turns } from "./scripted-cluster.mjs";

const storage = new AsyncLocalStorage();

test("a worker's functions have the context of run, and a block that of its caller", async (t) => {
  const { locker, pool } = startFake(t, 1);
  locker.revoke("p", 0);
  const seen = {};
  const note = (name) => () => {
    seen[name] = storage.getStore();
    storage.enterWith(name); // must not reach the next function
  };
  const options = { ...LASTING, load: note("load"), save: note("save") };
  // Like a query of Knex, this check runs only when it is awaited.
  options.healthy = () => ({ then: (resolve) => resolve(note("healthy")()) });
  const work = (part) => (note("work")(), untilMoving(part));
  storage.run("run", () => void pool.run(options, work));
  await storage.run("request", async () => {
    locker.assign("p", 0);
    await pool.serve("k", note("block"));
    await until(() => "work" in seen && "healthy" in seen);
    await pool.leave();
  });
  const expected = { healthy: "run", load: "run", work: "run", save: "run", block: "request" };
  assert.deepEqual(seen, expected);
});

test("the hook has the context of the lock's caller", async (t) => {
  t.mock.method(process, "emitWarning", () => {});
  const node = await FakeNode.start(t, {
    "LOCK.ACQUIRE": ([name]) => (name === "busy" ? new Error("HELD busy") : undefined),
    "SESSION.RENEW": () => new Error("NOSESSION no"),
  });
  const events = [];
  const onEvent = ({ kind }) => events.push(`${kind} ${storage.getStore()}`);
  const locker = new Locker({ endpoints: node.address, onEvent });
  const lock = (name, work, ttlMs) =>
    storage.run(name, () => locker.withLock(name, { waitMs: 0, ttlMs }, work));
  await lock("first", () => {});
  await assert.rejects(lock("busy", assert.fail));
  await assert.rejects(lock("second", ({ waitLost }) => waitLost(), 3000));
  const expected = ["granted first", "released first", "refused busy"];
  assert.deepEqual(events, [...expected, "granted second", "lost second"]);
});

test("no socket or timer keeps the context of a request", async (t) => {
  setFlagsFromString("--expose-gc");
  const collect = runInNewContext("gc");
  const node = await FakeNode.start(t);
  let locker;
  const request = async () => {
    locker = new Locker({ endpoints: `localhost:${node.port}`, onEvent() {} });
    await locker.once("job", 1, {}, ({ done }) => done());
    return new WeakRef(storage.getStore());
  };
  const store = await storage.run({}, request);
  for (let i = 0; i < 10 && store.deref(); i++) {
    await turns();
    collect();
  }
  assert.equal(store.deref(), undefined);
  assert.equal(node.sockets.size, 2);
  await locker.close();
});
