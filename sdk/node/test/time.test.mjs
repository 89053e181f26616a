import assert from "node:assert/strict";
import dns from "node:dns/promises";
import { once } from "node:events";
import os from "node:os";
import { test } from "node:test";

import { Locker, LockLostError } from "coordd";

import { now, pauseAfter, Timeout } from "../dist/time.js";
import { FakeNode, inTurn, until } from "./fake-node.mjs";
import { onLinux, suspend } from "./suspend.mjs";

const HOUR = 3_600_000;

test("the clock ignores the wall clock, and never goes back", (t) => {
  let last = now();
  const start = last;
  t.mock.method(Date, "now", () => 0);
  for (let i = 0; i < 10_000; i++) {
    const next = now();
    assert.ok(next >= last);
    last = next;
  }
  assert.ok(last - start < HOUR);
});

test("a new connection looks up the old names of unused endpoints", onLinux, async (t) => {
  const node = await FakeNode.start(t);
  const lookup = t.mock.method(dns, "lookup", async () => [{ address: "127.0.0.1" }]);
  const locker = new Locker({ endpoints: [node.address, `spare.test:${node.port}`] });
  const cycle = () => locker.withLock("a", { waitMs: Infinity }, () => {});
  await cycle();
  assert.equal(lookup.mock.callCount(), 1);
  suspend(11_000);
  node.disconnect();
  await cycle();
  assert.equal(lookup.mock.callCount(), 2);
});

const looks = {
  check: ({ check }) => assert.throws(check, LockLostError),
  aborted: ({ signal }) => assert.ok(signal.aborted),
  reason: ({ signal }) => assert.ok(signal.reason instanceof LockLostError),
  throwIfAborted: ({ signal }) => assert.throws(() => signal.throwIfAborted(), LockLostError),
  "the end of the work": () => {},
};
for (const [name, look] of Object.entries(looks)) {
  test(`${name} shows a loss by suspension before any timer runs`, onLinux, async (t) => {
    const node = await FakeNode.start(t);
    const held = new Locker({ endpoints: node.address }).withLock("a", { waitMs: 0 }, (held) => {
      held.check();
      suspend(30_000);
      look(held);
    });
    await assert.rejects(held, LockLostError);
    assert.equal(node.received("SESSION.RENEW").length, 0);
  });
}

test("the signal aborts after a suspension without being read", onLinux, async (t) => {
  const node = await FakeNode.start(t);
  const locker = new Locker({ endpoints: node.address });
  const held = locker.withLock("a", { waitMs: 0, ttlMs: HOUR }, async ({ signal }) => {
    const aborted = once(signal, "abort");
    suspend(HOUR);
    await aborted;
  });
  await assert.rejects(held, LockLostError);
});

test("the deadline counts from the sending of the open, by the formula", onLinux, async (t) => {
  const node = await FakeNode.start(t, { "SESSION.OPEN": () => suspend(HOUR) });
  const locker = new Locker({ endpoints: node.address });
  await locker.withLock("a", { waitMs: 2 * HOUR, ttlMs: 11 * HOUR }, ({ check, signal }) => {
    assert.throws(() => check(8 * HOUR - 20), LockLostError);
    check(8 * HOUR - 60_000);
    assert.equal(signal.aborted, false);
  });
});

test("an old grant is renewed before the work starts", onLinux, async (t) => {
  const node = await FakeNode.start(t, { "LOCK.ACQUIRE": () => suspend(HOUR) });
  const locker = new Locker({ endpoints: node.address });
  await locker.withLock("a", { waitMs: Infinity, ttlMs: HOUR }, ({ check }) => check(HOUR / 2));
  assert.equal(node.received("SESSION.RENEW").length, 1);
});

test("a grant is given up if every renewal is too slow for the TTL", onLinux, async (t) => {
  const slow = () => suspend(0.7 * HOUR);
  const node = await FakeNode.start(t, { "LOCK.ACQUIRE": slow, "SESSION.RENEW": slow });
  const locker = new Locker({ endpoints: node.address });
  const held = locker.withLock("a", { waitMs: Infinity, ttlMs: HOUR }, assert.fail);
  await assert.rejects(held, { name: "UnavailableError" });
  assert.equal(node.received("SESSION.CLOSE").length, 1);
});

test("the end of a limited hold counts from the open, not from the grant", onLinux, async (t) => {
  const grant = () => (suspend(HOUR), { token: 7n, until_ms: BigInt(1000 + 11 * HOUR) });
  const node = await FakeNode.start(t, { "LOCK.ACQUIRE": grant });
  const options = { waitMs: 2 * HOUR, ttlMs: 24 * HOUR, maxHoldMs: 11 * HOUR };
  const held = new Locker({ endpoints: node.address }).withLock("a", options, ({ check }) => {
    assert.throws(() => check(8 * HOUR - 20), LockLostError);
    check(8 * HOUR - 60_000);
    suspend(8 * HOUR);
  });
  await assert.rejects(held, { name: "LockLostError", message: /maxHoldMs/ });
});

test("a limited hold is renewed first if the wait has used it up", onLinux, async (t) => {
  const grantedAt = BigInt(1000 + 7 * HOUR);
  const node = await FakeNode.start(t, {
    "LOCK.ACQUIRE": () => (suspend(7 * HOUR), { token: 7n, until_ms: grantedAt + BigInt(HOUR) }),
    "SESSION.RENEW": () => ({ now_ms: grantedAt, deadline_ms: 9n * grantedAt, losses_total: 0n }),
  });
  const options = { waitMs: Infinity, ttlMs: 24 * HOUR, maxHoldMs: HOUR };
  await new Locker({ endpoints: node.address }).withLock("a", options, ({ check }) => {
    check(0.8 * HOUR);
    assert.throws(() => check(0.82 * HOUR), LockLostError);
  });
});

test("a slow renewal takes back no time of a limited hold", onLinux, async (t) => {
  const at = (hours) => BigInt(1000 + hours * HOUR);
  const node = await FakeNode.start(t, {
    "LOCK.ACQUIRE": inTurn({ token: 7n, until_ms: at(2) }),
    "SESSION.RENEW": () => ({ now_ms: at(1.5), deadline_ms: at(4.5), losses_total: 0n }),
  });
  const locker = new Locker({ endpoints: node.address });
  const options = { waitMs: 0, ttlMs: 3 * HOUR, maxHoldMs: 2 * HOUR };
  await locker.withLock("a", options, async ({ check }) => {
    check(1.5 * HOUR);
    suspend(HOUR);
    await until(() => node.received("SESSION.RENEW").length > 0);
    await locker.withLock("b", { waitMs: 0 }, () => {}); // its close follows the renewal
    check(0.5 * HOUR);
    assert.throws(() => check(0.64 * HOUR), LockLostError);
  });
});

test("a limited grant that is nearly over, or has no end, starts no work", async (t) => {
  const grants = inTurn({ token: 7n, until_ms: 1001n }, { token: 7n, until_ms: 0n });
  const node = await FakeNode.start(t, { "LOCK.ACQUIRE": grants });
  const locker = new Locker({ endpoints: node.address });
  const options = { waitMs: Infinity, ttlMs: 24 * HOUR, maxHoldMs: HOUR };
  for (const name of ["UnavailableError", "MisconfiguredError"]) {
    await assert.rejects(locker.withLock("a", options, assert.fail), { name });
  }
});

test("a renewal that is answered after the deadline revives nothing", onLinux, async (t) => {
  const node = await FakeNode.start(t, { "SESSION.RENEW": () => suspend(0.5 * HOUR) });
  const locker = new Locker({ endpoints: node.address });
  const held = locker.withLock("a", { waitMs: 0, ttlMs: HOUR }, async () => {
    suspend(0.4 * HOUR);
    await until(() => node.received("SESSION.RENEW").length > 0);
    await locker.withLock("b", { waitMs: 0 }, () => {}); // its close follows the renewal
  });
  await assert.rejects(held, LockLostError);
});

test("an unlimited wait queues again after a day", async (t) => {
  const node = await FakeNode.start(t, {
    "LOCK.ACQUIRE": () =>
      node.received("LOCK.AWAIT").length ? undefined : { queued: 1n, waiter: "5-0" },
    "LOCK.AWAIT": () => new Error("TIMEOUT the wait has ended"),
  });
  await new Locker({ endpoints: node.address }).withLock("a", { waitMs: Infinity }, () => {});
  const waits = node.received("LOCK.ACQUIRE").map((args) => args.slice(-3).join(" "));
  assert.deepEqual(waits, ["WAIT 86400000 ASYNC", "WAIT 86400000 ASYNC"]);
});

test("the timeout doubles up to 8 s, and halves every 5 s down to 1 s", (t) => {
  let clock = os.uptime() * 1000; // ahead of the uptime, so that only the test moves the clock
  t.mock.method(performance, "now", () => clock);
  const timeout = new Timeout();
  for (const [waitedMs, expected] of [
    [400, 1000],
    [600, 1200],
    [2400, 4800],
    [4800, 8000],
  ]) {
    timeout.observe(waitedMs);
    assert.equal(Math.round(timeout.ms), expected);
  }
  clock += 5000;
  assert.equal(Math.round(timeout.ms), 4000);
  clock += 50_000;
  assert.equal(timeout.ms, 1000);
});

test("pauses are a random half to whole of 50 ms, doubling up to 1 s", () => {
  for (const [failures, most] of Object.entries({ 1: 50, 5: 800, 6: 1000, 5000: 1000 })) {
    const pauses = Array.from({ length: 100 }, () => pauseAfter(Number(failures)));
    assert.ok(pauses.every((ms) => ms >= most / 2 && ms <= most));
    assert.ok(new Set(pauses).size > 1);
  }
});
