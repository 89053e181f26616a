import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import dns from "node:dns/promises";
import net from "node:net";
import { describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

import { Locker, LockLostError, MisconfiguredError, UnavailableError } from "coordd";
import { build } from "esbuild";

import { FakeNode, inTurn, SILENCE, until } from "./fake-node.mjs";

const cycle = (locker, waitMs = Infinity) => locker.withLock("a", { waitMs }, () => {});
const lockerOf = (...nodes) => new Locker({ endpoints: nodes.map((node) => node.address) });

/** Runs a program that has a `locker`, and returns its output once it exits by itself. */
async function run(node, program) {
  const locker = `const locker = new (require("coordd").Locker)({ endpoints: "${node.address}" });`;
  const options = { cwd: new URL("..", import.meta.url), timeout: 25_000 };
  return (await promisify(execFile)(process.execPath, ["-e", locker + program], options)).stdout;
}

// These tests mostly wait for timeouts. More at once would make the fake nodes late on a busy
// machine, because they share the event loop.
describe("nodes", { concurrency: 3 }, () => {
  for (const [name, answers] of Object.entries({
    "is silent in the handshake": { INFO: () => SILENCE },
    "is silent after the handshake": { "LOCK.ACQUIRE": () => SILENCE },
    "has no leader": { "SESSION.OPEN": () => new Error("LOADING no leader") },
    "refuses the client": { INFO: () => new Error("NOAUTH log in") },
    "has no cluster yet": { INFO: () => "cluster_id:\r\n" },
    "is full": { INFO: () => new Error("ERR max number of clients reached") },
  })) {
    test(`a node that ${name} is left`, async (t) => {
      const good = await FakeNode.start(t);
      const locker = lockerOf(await FakeNode.start(t, answers), good);
      await locker.withLock("a", { waitMs: Infinity }, () => {});
      assert.equal(good.received("LOCK.ACQUIRE").length, 1);
    });
  }

  test("a broken connection is opened again at the same node", async (t) => {
    let broken = false;
    const breakOnce = (_, socket) => void (broken ||= Boolean(socket.destroy()));
    const first = await FakeNode.start(t, { "LOCK.ACQUIRE": breakOnce });
    await cycle(lockerOf(first, await FakeNode.start(t)));
    assert.equal(first.received("LOCK.ACQUIRE").length, 2);
  });

  for (const [name, info] of Object.entries({
    "another Redis server": "",
    "an HTTP server": Buffer.from("HTTP/1.1 400 Bad Request\r\n\r\n"),
  })) {
    test(`${name} is a misconfiguration`, async (t) => {
      const locker = lockerOf(await FakeNode.start(t, { INFO: () => info }));
      await assert.rejects(locker.withLock("a", { waitMs: Infinity }, assert.fail), {
        name: "MisconfiguredError",
        message: /not the Redis port/,
      });
    });
  }

  test("one bad node behind a load balancer fails nothing", async (t) => {
    const refusal = new Error("NOAUTH log in");
    await cycle(lockerOf(await FakeNode.start(t, { INFO: inTurn(refusal) })));
  });

  test("a cluster without a leader is unavailable, and the error says why", async (t) => {
    const node = await FakeNode.start(t, { "SESSION.OPEN": () => new Error("LOADING no leader") });
    await assert.rejects(cycle(lockerOf(node), 0), {
      name: "UnavailableError",
      message: /LOADING/,
    });
    assert.ok(node.received("SESSION.OPEN").length <= 14); // the pauses grow
  });

  test("a user who may not renew learns that during the wait", async (t) => {
    const node = await FakeNode.start(t, {
      "LOCK.ACQUIRE": () => SILENCE,
      "SESSION.RENEW": () => new Error("NOPERM no renewals"),
    });
    const held = lockerOf(node).withLock("a", { waitMs: Infinity, ttlMs: 500 }, assert.fail);
    await assert.rejects(held, MisconfiguredError);
  });

  for (const command of ["SESSION.OPEN", "LOCK.ACQUIRE", "LOCK.AWAIT"]) {
    test(`an unexpected reply to ${command} fails only its acquire`, async (t) => {
      const queued = () => ({ queued: 1n, waiter: "7-0" });
      const node = await FakeNode.start(t, { "LOCK.ACQUIRE": queued, [command]: () => "OK" });
      const locker = lockerOf(node);
      const held = locker.withLock("a", { waitMs: 20_000 }, assert.fail);
      await assert.rejects(held, { name: "MisconfiguredError", message: /unexpected/ });
      node.answers = {};
      await cycle(locker);
    });
  }

  test("an unexpected reply to a renewal is repeated", async (t) => {
    const node = await FakeNode.start(t, { "SESSION.RENEW": inTurn("OK") });
    await lockerOf(node).withLock("a", { waitMs: 20_000, ttlMs: 15_000 }, ({ signal }) =>
      until(() => signal.aborted || node.received("SESSION.RENEW").length === 2),
    );
  });

  test("a name cannot hide the holder", async (t) => {
    const name = 'a {"name":"x"}';
    const reply = new Error(`HELD '${name}' is held ${JSON.stringify({ name, client: "h[1] p" })}`);
    const locker = lockerOf(await FakeNode.start(t, { "LOCK.ACQUIRE": () => reply }));
    await assert.rejects(locker.withLock(name, { waitMs: 0 }, assert.fail), { holder: "h[1] p" });
  });

  test("a node of another cluster gets no request", async (t) => {
    const own = await FakeNode.start(t);
    const other = await FakeNode.start(t);
    other.info = "cluster_id:two\r\n";
    const locker = lockerOf(own, other);
    await cycle(locker);
    own.answers["SESSION.OPEN"] = inTurn(new Error("LOADING no leader"));
    await cycle(locker);
    assert.deepEqual(
      [...new Set(other.commands.map(([name]) => name))],
      ["HELLO", "CLIENT", "INFO"],
    );
  });

  for (const info of ["cluster_id:two\r\n", "cluster_id:two\r\npredecessors:zero,one\r\n"]) {
    test(`a move to ${JSON.stringify(info)} ends the holds of the former cluster`, async (t) => {
      const node = await FakeNode.start(t);
      const locker = lockerOf(node);
      const held = locker.withLock("a", { waitMs: 0 }, async ({ signal }) => {
        node.info = info;
        node.disconnect();
        await cycle(locker);
        assert.ok(signal.aborted);
      });
      await assert.rejects(held, LockLostError);
    });
  }

  test("a locker never returns to a predecessor", async (t) => {
    const node = await FakeNode.start(t);
    node.info = "cluster_id:two\r\npredecessors:one\r\n";
    const locker = lockerOf(node);
    await cycle(locker);
    node.info = "cluster_id:one\r\n";
    node.disconnect();
    await assert.rejects(cycle(locker, 0), UnavailableError);
  });

  test("a quota on INFO leaves only the renewals unchecked", async (t) => {
    const checks = [];
    const node = await FakeNode.start(t, {
      CLIENT: (_, socket) => void checks.push(socket),
      INFO: (_, socket) => (socket === checks[1] ? undefined : new Error("QUOTA too many")),
      "SESSION.OPEN": (_, socket) =>
        socket === checks[1] ? undefined : new Error("ERR unchecked"),
    });
    await cycle(lockerOf(node));
    assert.equal(node.received("SESSION.CLOSE").length, 1);
  });

  test("a failed release is no error, and is repeated", async (t) => {
    const node = await FakeNode.start(t, { "SESSION.CLOSE": () => new Error("LOADING no leader") });
    const locker = lockerOf(node);
    await cycle(locker);
    // The release has to succeed, or its retries would disturb the later tests.
    let released = false;
    node.answers["SESSION.CLOSE"] = () => void (released = true);
    await until(() => released);
    await cycle(locker); // its close follows the reply to the earlier one
  });

  test("a process exits although its release is not answered", async (t) => {
    const node = await FakeNode.start(t, { "SESSION.CLOSE": () => SILENCE });
    const program = `locker.withLock("a", { waitMs: 0, ttlMs: 1e6 }, () => "done").then(console.log)`;
    assert.equal(await run(node, program), "done\n");
  });

  test("a process closes its spare sessions before it exits", async (t) => {
    const node = await FakeNode.start(t);
    const program = `
      const cycle = () => locker.withLock("a", { waitMs: Infinity }, () => {});
      cycle().then(cycle).then(cycle)`;
    await run(node, program);
    assert.equal(node.sessions, 4);
    assert.equal(node.received("SESSION.CLOSE").length, 4);
  });

  test("a hold keeps its process alive", async (t) => {
    const node = await FakeNode.start(t, { "SESSION.RENEW": () => new Error("NOSESSION ended") });
    const program = `
      const work = ({ signal }) => require("node:events").once(signal, "abort");
      locker.withLock("a", { waitMs: 0, ttlMs: 5000 }, work).catch((e) => console.log(e.name))`;
    assert.equal(await run(node, program), "LockLostError\n");
  });

  test("a reply that arrives while the event loop is blocked is in time", async (t) => {
    const node = await FakeNode.start(t);
    const program = `
      const write = net.Socket.prototype.write;
      net.Socket.prototype.write = function (data) {
        write.call(this, data);
        const block = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 6000);
        if (globalThis.block) setImmediate(block);
        globalThis.block = false;
      };
      let ttlMs = 30_000; // another one each time, so that no spare is opened
      const cycle = () => locker.withLock("a", { waitMs: Infinity, ttlMs: ttlMs++ }, () => {});
      cycle().then(() => (globalThis.block = true)).then(cycle)`;
    await run(node, program);
    assert.equal(node.received("SESSION.OPEN").length, 2);
  });
});

test("each address of a host name is tried, and one that has failed is tried last", async (t) => {
  const node = await FakeNode.start(t);
  // The first address is the same server, which is made to refuse it.
  const addresses = [{ address: "::ffff:127.0.0.1" }, { address: "127.0.0.1" }];
  t.mock.method(dns, "lookup", async () => addresses);
  const starting = new Error("LOADING starting");
  node.answers.INFO = inTurn(starting, starting);
  const connect = t.mock.method(net.Socket.prototype, "connect");
  const locker = new Locker({ endpoints: `nodes.test:${node.port}` });
  await cycle(locker);
  const hosts = () => connect.mock.calls.map((call) => call.arguments.flat()[0].host);
  assert.deepEqual([...new Set(hosts())], ["::ffff:127.0.0.1", "127.0.0.1"]);
  connect.mock.resetCalls();
  node.disconnect();
  await cycle(locker);
  assert.deepEqual([...new Set(hosts())], ["127.0.0.1"]);
  await locker.close(); // its spare would otherwise connect during a later test
});

test("a lookup that hangs delays no known address", async (t) => {
  const node = await FakeNode.start(t);
  const hosts = [];
  t.mock.method(dns, "lookup", async (host) => {
    const hangs = host === "silent.test" || hosts.includes(host);
    hosts.push(host);
    return hangs ? SILENCE : [{ address: "127.0.0.1" }];
  });
  const endpoints = ["silent", "a", "b"].map((name) => `${name}.test:${node.port}`);
  const locker = new Locker({ endpoints });
  await cycle(locker);
  assert.deepEqual(hosts, ["silent.test", "a.test", "b.test"]);
  node.answers["LOCK.ACQUIRE"] = inTurn(...Array(3).fill(new Error("LOADING no leader")));
  await cycle(locker);
  assert.equal(hosts.length, 5);
  await locker.close();
});

test("a minified bundle tells refusals from failures, also under fake timers", async (t) => {
  const node = await FakeNode.start(t, { "LOCK.ACQUIRE": () => new Error("HELD a") });
  const contents = `
    for (const name of ["setTimeout", "setImmediate", "setInterval"]) globalThis[name] = () => {};
    const { Locker, LockBusyError } = require("./dist");
    new Locker({ endpoints: "${node.address}" })
      .withLock("a", { waitMs: 0 }, () => {})
      .catch((error) => console.log(error instanceof LockBusyError, error.name));`;
  const stdin = { contents, resolveDir: fileURLToPath(new URL("..", import.meta.url)) };
  const options = { bundle: true, minify: true, platform: "node", write: false };
  const [{ text }] = (await build({ stdin, ...options })).outputFiles;
  const { stdout } = await promisify(execFile)(process.execPath, ["-e", text]);
  assert.equal(stdout, "true LockBusyError\n");
});

test("a host name is looked up again after a failure, and may then fail", async (t) => {
  const node = await FakeNode.start(t);
  const lookup = t.mock.method(dns, "lookup", async () => [{ address: "127.0.0.1" }]);
  const locker = new Locker({ endpoints: `nodes.test:${node.port}` });
  await cycle(locker);
  assert.equal(lookup.mock.callCount(), 1);
  lookup.mock.mockImplementation(() => Promise.reject(new Error("EAI_AGAIN")));
  node.answers["SESSION.OPEN"] = inTurn(new Error("LOADING no leader"));
  await cycle(locker);
  assert.equal(lookup.mock.callCount(), 2);
});

describe("a host name with IPv6 and IPv4, whose node serves only IPv4", () => {
  const addresses = async () => [{ address: "::ffff:127.0.0.1" }, { address: "127.0.0.1" }];
  async function start(t) {
    t.mock.method(dns, "lookup", addresses);
    const node = await FakeNode.start(t);
    const { connect } = net.Socket.prototype;
    t.mock.method(net.Socket.prototype, "connect", function (...args) {
      if (!args.flat()[0].host.includes(":")) return connect.apply(this, args);
      return this.destroy(new Error("connect ECONNREFUSED"));
    });
    return [node, new Locker({ endpoints: `nodes.test:${node.port}` })];
  }

  test("a refusal is a misconfiguration", async (t) => {
    const [node, locker] = await start(t);
    node.answers.INFO = () => new Error("NOAUTH log in");
    await assert.rejects(cycle(locker), MisconfiguredError);
  });

  test("a new cluster is adopted", async (t) => {
    const [node, locker] = await start(t);
    await cycle(locker);
    node.info = "cluster_id:two\r\n";
    node.disconnect();
    await cycle(locker);
  });
});
