// Runs Node libraries with many holders; foreign/scale.go describes the commands.

import { createInterface } from "node:readline";
import { Redis } from "ioredis";
import { MultiSemaphore, Mutex, Semaphore } from "redis-semaphore";
import Redlock, { ExecutionError } from "redlock-5";

const address = process.argv[2].split(",")[0];
const leaseMs = Number(process.argv[3]);
const [holder, rival] = [new Redis(`redis://${address}`), new Redis(`redis://${address}`)];

// each makes the given number of concurrent calls and counts those that return true.
async function each(calls, call) {
  let [next, count] = [0, 0];
  const work = async () => {
    while (next < calls) if (await call(next++)) count++;
  };
  await Promise.all(Array.from({ length: 64 }, work));
  return count;
}

// semaphores creates redis-semaphore holders with the given numbers of permits and keys.
function semaphores(holders, permits, keys, make) {
  const options = {
    lockTimeout: leaseMs, refreshInterval: leaseMs / 2, acquireAttemptsLimit: 1, retryInterval: 1,
    onLockLost: () => {}, // release counts those that are still acquired
  };
  const held = Array.from({ length: holders }, (_, i) => make(holder, i, options));
  const release = async (lock) => {
    const acquired = lock.isAcquired;
    await lock.release();
    return acquired;
  };
  return {
    acquire: async () => permits * (await each(holders, (i) => held[i].tryAcquire())),
    contend: () => each(keys, async (i) => {
      const lock = make(rival, i, options);
      return (await lock.tryAcquire()) && release(lock);
    }),
    release: async () => permits * (await each(holders, (i) => release(held[i]))),
  };
}

// redlocks creates node-redlock locks on the given number of resources. "using" extends them.
function redlocks(name, locks, resources) {
  const options = { retryCount: 0, automaticExtensionThreshold: leaseMs / 2 };
  const [own, other] = [new Redlock([holder], options), new Redlock([rival], options)];
  let failure = null;
  for (const redlock of [own, other]) {
    redlock.on("error", (error) => error.name === "ResourceLockedError" || (failure ??= error));
  }
  const names = (i) => Array.from({ length: resources }, (_, j) => `${name}:${i}:${j}`);
  const held = [];
  const counted = async (calls, call) => {
    const count = await each(calls, call).catch((error) => (failure ??= error));
    if (failure) throw failure;
    return resources * count;
  };
  return {
    acquire: () => counted(locks, (i) => new Promise((resolve, reject) => {
      held[i] = {};
      held[i].kept = own.using(names(i), leaseMs, async (signal) => {
        await new Promise((end) => resolve((held[i].end = end)));
        return !signal.aborted;
      });
      held[i].kept.catch(reject);
    })),
    contend: () => counted(locks, (i) => other.acquire(names(i), leaseMs).then(
      (lock) => lock.release(),
      (error) => (error instanceof ExecutionError ? false : Promise.reject(error)),
    )),
    release: () => counted(locks, (i) => {
      held[i].end();
      return held[i].kept;
    }),
  };
}

const kinds = {
  mutexes: (name, size) =>
    semaphores(size, 1, size, (redis, i, options) => new Mutex(redis, `${name}:${i}`, options)),
  semaphore: (name, size) =>
    semaphores(size, 1, 1, (redis, _, options) => new Semaphore(redis, name, size, options)),
  "multi-semaphore": (name, size) => semaphores(1, size, 1, (redis, _, options) =>
    new MultiSemaphore(redis, name, size, size, options)),
  "redlock-locks": (name, size) => redlocks(name, size, 1),
  "redlock-resources": (name, size) => redlocks(name, 1, size),
};

const cases = new Map();
for await (const line of createInterface({ input: process.stdin })) {
  const [verb, kind, name, size] = line.split("\t");
  try {
    if (verb === "acquire") cases.set(kind, kinds[kind](name, Number(size)));
    console.log(String(await cases.get(kind)[verb]()));
  } catch (error) {
    console.log(`error\t${String(error).replaceAll(/\s+/g, " ")}`);
  }
}
process.exit(0);
