// The fake runs the real holds and sessions, so these tests cover both.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";

import {
  FakeLocker,
  LockBusyError,
  Locker,
  LockerClosedError,
  LockLostError,
  MisconfiguredError,
  UnavailableError,
} from "coordd";

const nothing = () => {};
const NOW = { waitMs: 0 };
const FOREVER = { waitMs: Infinity };

function start(t) {
  const events = [];
  const warn = t.mock.method(process, "emitWarning", nothing);
  const onEvent = ({ kind, names, error }) =>
    events.push([kind, names, error?.name].join(" ").trim());
  return { locker: new FakeLocker({ onEvent }), events, warn };
}

test("a fake is a Locker that reads no variable, and works under fake timers", async (t) => {
  process.env.COORDD_TLS_CA = "/missing.pem";
  t.after(() => delete process.env.COORDD_TLS_CA);
  t.mock.timers.enable();
  const locker = new FakeLocker();
  assert.ok(locker instanceof Locker);
  assert.equal(await locker.withLock("a", NOW, (held) => held.waitLost(1)), false);
  assert.throws(() => new FakeLocker({ endpoints: "a:1" }), TypeError);
});

test("waits are served in their order, with rising tokens", async (t) => {
  const { locker, events } = start(t);
  locker.take("b");
  assert.throws(() => locker.take("b"), /in use/);
  assert.throws(() => locker.lose("b"), /does not hold/);
  assert.equal((await locker.holder("b")).client, "other");
  const busy = { holder: "other", message: '"b" is held by other' };
  await assert.rejects(locker.withLock(["a", "b"], { waitMs: 10 }, assert.fail), busy);
  assert.deepEqual(events, ["refused a,b LockBusyError"]);
  const claims = [["b", "a"], "a", "b", ["a", "b"]];
  const waits = claims.map((names) => locker.withLock(names, FOREVER, ({ token }) => token));
  await turn();
  locker.release("b");
  assert.deepEqual(await Promise.all(waits), [2n, 3n, 4n, 5n]);
  assert.throws(() => locker.release("b"), /not taken/);
  assert.equal(await locker.holder("b"), undefined);
});

test("a busy error says when the same Locker has the lock", async (t) => {
  const { locker } = start(t);
  await locker.withLock("a", NOW, async () => {
    const { client } = await locker.holder("a");
    const busy = { holder: client, message: /another call of this Locker.*not reentrant/ };
    await assert.rejects(locker.withLock("a", NOW, assert.fail), busy);
    await assert.rejects(locker.withLock(["a", "b"], { waitMs: 10 }, assert.fail), busy);
    assert.equal(await locker.once("a", 1, {}, assert.fail), "running-elsewhere");
  });
});

test("reserved names are refused, as by a node", async () => {
  const locker = new FakeLocker();
  await assert.rejects(locker.withLock(["a", "coordd:a"], NOW, nothing), MisconfiguredError);
  await locker.withLock(["a", "coordd"], NOW, nothing);
});

test("shared locks and permits have their limits", async (t) => {
  const { locker } = start(t);
  const shared = { waitMs: 0, shared: true, meta: "first" };
  await locker.withLock("a", shared, async ({ token }) => {
    assert.equal(await locker.withLock("a", shared, (held) => held.token), token);
    await assert.rejects(locker.withLock("a", NOW, assert.fail), LockBusyError);
    await assert.rejects(locker.withPermit("a", 2, NOW, assert.fail), MisconfiguredError);
    const holder = await locker.holder("a");
    assert.deepEqual([holder.token, holder.meta], [token, "first"]);
  });
  const permit = (work) => locker.withPermit("a", 2, NOW, work);
  await permit(() => permit(() => assert.rejects(permit(assert.fail), LockBusyError)));
  assert.deepEqual(await permit(({ names }) => names), ["a"]);
});

test("a permit takes its weight, and lighter ones wait behind it", async (t) => {
  const { locker } = start(t);
  const permit = (weight, options, work) => locker.withPermit("a", 5, { ...options, weight }, work);
  const order = [];
  const waits = await permit(3, NOW, async () => {
    await permit(2, NOW, () => assert.rejects(permit(1, NOW, assert.fail), LockBusyError));
    await assert.rejects(permit(3, NOW, assert.fail), LockBusyError);
    const waits = [5, 1].map((weight) => permit(weight, FOREVER, () => order.push(weight)));
    await assert.rejects(permit(1, { waitMs: 20 }, assert.fail), LockBusyError);
    assert.deepEqual(order, []);
    return waits;
  });
  await Promise.all(waits);
  assert.deepEqual(order, [5, 1]);
});

test("a loss reaches the signal, the waits, the hook and the caller", async (t) => {
  const { locker, events } = start(t);
  const held = locker.withLock(["a", "b"], NOW, async ({ signal, waitLost }) => {
    await assert.rejects(waitLost(-1), RangeError);
    assert.equal(await waitLost(0), false);
    const waits = [waitLost(), waitLost(3_600_000)];
    locker.lose("a");
    assert.ok(signal.aborted);
    locker.take("b");
    assert.deepEqual(await Promise.all([...waits, waitLost(0)]), [true, true, true]);
  });
  await assert.rejects(held, LockLostError);
  assert.deepEqual(events, ["granted a,b", "lost a,b LockLostError"]);
});

test("the signal aborts in a runtime whose abort reads it, as Deno's does", async (t) => {
  const { locker } = start(t);
  const { abort } = AbortController.prototype;
  t.mock.method(AbortController.prototype, "abort", function (reason) {
    if (!this.signal.aborted) abort.call(this, reason);
  });
  assert.ok((await locker.withLock("a", NOW, ({ signal }) => signal)).aborted);
  const reasons = [];
  const held = locker.withLock("a", NOW, ({ signal }) => {
    signal.addEventListener("abort", () => reasons.push(signal.reason.name));
    locker.lose("a");
  });
  await assert.rejects(held, LockLostError);
  assert.deepEqual(reasons, ["LockLostError"]);
});

test("the end of the work ends a wait for a loss", async (t) => {
  const { locker, events } = start(t);
  const [waited, held] = await locker.withLock("a", NOW, (held) => [held.waitLost(), held]);
  held.done();
  assert.deepEqual([await waited, await held.waitLost()], [true, true]);
  assert.deepEqual(events, ["granted a", "released a"]);
});

for (const steps of [
  ["done", "lose"],
  ["lose", "done"],
]) {
  test(`after ${steps.join(" and ")}, a loss is reported but not thrown`, async (t) => {
    const { locker, events, warn } = start(t);
    const work = async ({ done, check, signal, waitLost }) => {
      for (const step of steps) ({ done, lose: () => locker.lose("a") })[step]();
      assert.throws(check, LockLostError);
      assert.ok(await waitLost());
      return signal.aborted;
    };
    assert.equal(await locker.withLock("a", NOW, work), steps[0] === "lose");
    assert.deepEqual(events, ["granted a", "lost a LockLostError"]);
    assert.equal(warn.mock.callCount(), 1);
    const failing = (held) => work(held).then(() => assert.fail("own"));
    const isOwn = (error) => error.message === "own" && !("lockLost" in error);
    await assert.rejects(locker.withLock("a", NOW, failing), isOwn);
  });
}

test("maxHoldMs frees the lock after its holder has lost it, also after done", async (t) => {
  const { locker } = start(t);
  await locker.withLock("a", { waitMs: 0, maxHoldMs: 500 }, async ({ done, check }) => {
    done();
    await locker.withLock("a", FOREVER, () => assert.throws(check, /maxHoldMs/));
  });
});

test("atLeastMs keeps a lock without a holder", async (t) => {
  const { locker } = start(t);
  const began = performance.now();
  await locker.withLock("a", { waitMs: 0, atLeastMs: 300 }, nothing);
  assert.equal(await locker.holder("a"), undefined);
  await locker.withLock("a", FOREVER, () => assert.ok(performance.now() - began > 280));
});

test("an outage fails new calls, and ends holds at their deadline", async (t) => {
  const { locker } = start(t);
  const held = locker.withLock("a", { waitMs: 0, ttlMs: 500 }, async ({ waitLost }) => {
    locker.setAvailable(false);
    await assert.rejects(locker.withLock("b", FOREVER, assert.fail), UnavailableError);
    await assert.rejects(locker.once("b", 1, FOREVER, assert.fail), UnavailableError);
    await assert.rejects(locker.holder("b"), UnavailableError);
    await waitLost();
  });
  const next = locker.withLock("a", FOREVER, () => "granted");
  await assert.rejects(held, { name: "LockLostError", message: /unavailable/ });
  assert.equal(await Promise.race([next, turn("waiting")]), "waiting");
  locker.setAvailable(true);
  assert.equal(await next, "granted");
});

test("only work that succeeds marks its tick", async (t) => {
  const { locker, events } = start(t);
  const once = (work, tick = 7) => locker.once("job", tick, {}, work);
  const own = new LockBusyError("own");
  await assert.rejects(
    once(() => Promise.reject(own)),
    (error) => error === own,
  );
  await assert.rejects(
    once(() => locker.lose("job")),
    LockLostError,
  );
  events.length = 0;
  const work = async () => assert.equal(await once(assert.fail), "running-elsewhere");
  assert.equal(await once(work), "ran");
  assert.deepEqual(events, ["granted job", "refused job LockBusyError", "released job"]);
  assert.equal(await once(({ done }) => (locker.lose("job"), done()), 8), "ran");
  locker.take("job");
  for (const tick of ["7", 8n]) assert.equal(await once(assert.fail, tick), "already-done");
});

test("a lock with the name of a mark is a mark, as on a node", async (t) => {
  const { locker } = start(t);
  locker.take("job#once:1");
  assert.equal(await locker.once("job", 1, {}, assert.fail), "already-done");
  assert.equal(await locker.once("job", 2, {}, nothing), "ran");
});

test("work that has not run is not marked", async (t) => {
  const { locker } = start(t);
  const once = (work) => locker.once("job", 1, {}, work);
  for (const work of [
    function* () {},
    async function* () {},
    () => [1].values().map(assert.fail),
    async () => ({ subscribe: nothing, "@@observable": nothing }),
    () => ({ subscribe: nothing, pipe: nothing }),
  ]) {
    await assert.rejects(once(work), { name: "TypeError", message: /has not run/ });
  }
  const failure = new Error("failed");
  const thenable = { then: (_, reject) => setImmediate(reject, failure) };
  await assert.rejects(
    once(() => thenable),
    failure,
  );
  assert.equal(await once(() => ({ subscribe: nothing, publish: nothing })), "ran");
  assert.equal(await once(assert.fail), "already-done");
});

test("close ends waits and refuses new calls, but keeps a running block", async (t) => {
  const { locker, events } = start(t);
  await locker.withLock("a", NOW, async ({ check }) => {
    const waiting = assert.rejects(locker.withLock("a", FOREVER, assert.fail), LockerClosedError);
    await turn();
    await Promise.all([locker.close(), locker.close(), waiting]);
    await assert.rejects(locker.withPermit("b", 1, NOW, assert.fail), LockerClosedError);
    await assert.rejects(locker.once("b", 1, {}, assert.fail), LockerClosedError);
    await assert.rejects(locker.holder("b"), LockerClosedError);
    check();
  });
  const refused = ["a", "b", "b"].map((name) => `refused ${name} LockerClosedError`);
  assert.deepEqual(events, ["granted a", ...refused, "released a"]);
});

test("a cancelled acquire is no refusal", async (t) => {
  const { locker, events } = start(t);
  const caller = new AbortController();
  const held = locker.withLock("a", { waitMs: 0, signal: caller.signal }, assert.fail);
  caller.abort(new LockLostError("outer"));
  await assert.rejects(held, LockLostError);
  assert.deepEqual(events, []);
});

test("the hook gets the times of the wait and of the hold", async () => {
  const times = [];
  const locker = new FakeLocker({ onEvent: ({ ms }) => times.push(ms) });
  const began = performance.now();
  locker.take("a");
  const held = locker.withLock("a", FOREVER, ({ waitLost }) => waitLost(50));
  await locker.withLock("b", NOW, ({ waitLost }) => waitLost(200));
  times.length = 0;
  locker.release("a");
  await held;
  assert.ok(times[0] >= 200 && times[1] >= 50, String(times));
  assert.ok(times.reduce((a, b) => a + b) <= performance.now() - began + 20);
});

test("a hook that fails or hangs changes nothing", async (t) => {
  const { warn } = start(t);
  for (const onEvent of [assert.fail, () => Promise.reject(), () => new Promise(nothing)]) {
    assert.equal(await new FakeLocker({ onEvent }).withLock("a", NOW, () => 1), 1);
  }
  await turn();
  assert.equal(warn.mock.callCount(), 4);
});
