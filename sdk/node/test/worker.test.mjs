// A worker's joins, its health, and what it says about itself.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { test } from "node:test";
import { promisify } from "node:util";

import { detail } from "../dist/replies.js";
import { ReplyError } from "../dist/resp.js";
import { inTurn, until } from "./fake-node.mjs";
import { LASTING, startFake, startOnNode } from "./pools.mjs";
import { onLinux } from "./suspend.mjs";

test("details are found behind names that look like them", () => {
  for (const name of ["a", "a {", 'a {"current":"1"}', ' {"', "\\"]) {
    const error = new ReplyError(`CONFLICT ${name} ${JSON.stringify({ name, current: "2" })}`);
    assert.deepEqual([detail(error, "name"), detail(error, "current")], [name, "2"]);
  }
  for (const text of ["", ' {"', 'ERR {"a', 'ERR {"current":2}']) {
    assert.equal(detail(new ReplyError(text), "current"), undefined);
  }
});

test("a new join takes the lost session over, and started follows it", async (t) => {
  const { node, pool } = await startOnNode(t);
  void pool.run(LASTING);
  await until(() => pool.started);
  const [usual, answer] = [node.answers["POOL.SYNC"], Promise.withResolvers()];
  const replies = inTurn(new Error("NOSESSION no"), answer.promise);
  node.answers["POOL.SYNC"] = async (args) => (await replies()) ?? usual(args);
  node.disconnect();
  await until(() => node.received("POOL.SYNC").at(-1)[3] === "1");
  assert.equal(pool.started, false);
  answer.resolve();
  await until(() => pool.started);
  assert.deepEqual(
    node.received("POOL.JOIN").map((args) => args.join(" ")),
    [
      "p w SESSION 0 secret STARTING REQUEST 1",
      "p w SESSION 1 secret TAKEOVER 0 secret STARTING REQUEST 2 LOW 1",
    ],
  );
});

test("a worker starts only after the time that its join has given", onLinux, async (t) => {
  const joined = () => ({ incarnation: "1-0", partitions: 1n, start_ms: 600_000n });
  const { node, pool, pass } = await startOnNode(t, { "POOL.JOIN": joined });
  void pool.run(LASTING);
  await until(() => node.received("POOL.SYNC").length > 0);
  await pass(0);
  assert.equal(pool.started, false);
  await pass(600_000);
  await until(() => pool.started);
});

test("an ID in use is explained once", async (t) => {
  const { node, pool, warnings } = await startOnNode(t);
  const [usual, busy] = [node.answers["POOL.JOIN"], new Error("WORKERBUSY take it over")];
  const refusals = inTurn(busy, busy);
  node.answers["POOL.JOIN"] = () => refusals() ?? usual();
  void pool.run(LASTING);
  await until(() => pool.started);
  assert.equal(warnings("one process with its own ID").length, 1);
});

test("a late renewal names busy partitions", onLinux, async (t) => {
  const { pool, pass, warnings } = startFake(t);
  void pool.run({ id: "w" });
  await until(() => pool.started);
  await pass(9000);
  assert.equal(warnings("busy partitions").length, 1);
});

test("the join, a wait and the leave are logged only on request", async (t) => {
  const sync = (args) => {
    return { state: args.includes("LEAVING") ? "left" : "active", owned: [], wait_ms: 1234n };
  };
  const { node } = await startOnNode(t, { "POOL.SYNC": sync });
  const program = `
    const locker = new (require("coordd").Locker)({ endpoints: "${node.address}" });
    const pool = locker.pool("p", { partitions: 1 });
    pool.run({ id: "w", healthy: () => true });
    setInterval(() => pool.started && pool.leave(), 5).unref();`;
  const run = (NODE_DEBUG) =>
    promisify(execFile)(process.execPath, ["--eval", program], {
      cwd: import.meta.dirname,
      env: { NODE_DEBUG },
    });
  const [quiet, logged] = await Promise.all([run(""), run("coordd")]);
  assert.equal(quiet.stdout + quiet.stderr + logged.stdout, "");
  assert.match(logged.stderr, /^.*joined\n.*wait 1234 ms.*\n.*leaving\n.*left\n$/);
});

test("a hung check is abandoned, and at most three stay running", onLinux, async (t) => {
  const { pool, pass, warnings } = startFake(t);
  const checks = [];
  void pool.run({ ...LASTING, healthy: () => new Promise((end) => checks.push(end)) });
  for (let count = 1; count <= 3; count++) {
    await until(() => checks.length === count);
    await pass(5000);
    await pass(2000);
  }
  await pass(60_000);
  assert.equal(checks.length, 3);
  checks[0](true);
  await pass(2000);
  await until(() => checks.length === 4);
  assert.equal(pool.started, false); // the late success does not count
  checks[3](true);
  await until(() => pool.started);
  assert.equal(warnings("unhealthy").length, 1);
});

test(
  "a new reason is reported at most once in 10 s, and a recovery at once",
  onLinux,
  async (t) => {
    const { node, pool, pass, warnings } = await startOnNode(t);
    let reason = "first";
    void pool.run({ ...LASTING, healthy: () => !reason || Promise.reject(reason) });
    const isReported = (word) => node.received("POOL.SYNC").some((args) => args.includes(word));
    await until(() => isReported("first"));
    reason = "second";
    await pass(2000);
    reason = "third";
    await pass(8000);
    await until(() => isReported("third"));
    reason = "";
    await pass(2000);
    assert.equal(warnings("unhealthy").length, 2);
    await until(() => pool.started);
    assert.ok(!isReported("second"));
  },
);
