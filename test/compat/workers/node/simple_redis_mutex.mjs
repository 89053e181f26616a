// simple-redis-mutex, which notifies waiters of a release through pub/sub.

import { createClient } from "redis";
import { lock, tryLock } from "simple-redis-mutex";
import { Contended } from "./locks.mjs";

// lock() waits forever by default, but a campaign must end.
const failAfter = 5_000;

export const traits = ["fluent", "silent"];

export async function open(host, port) {
  const client = createClient({ socket: { host, port } });
  client.on("error", () => {});
  await client.connect();
  const held = (name, release) => ({
    key: `@simple-redis-mutex:lock-${name}`,
    extend: () => release.refreshTimeout(),
    release,
  });
  return {
    async acquire(name, timeout) {
      try {
        return held(name, await lock(client, name, { timeout, failAfter }));
      } catch (error) {
        throw /could not be acquired/.test(error.message) ? new Contended(error.message) : error;
      }
    },
    async tryAcquire(name, timeout) {
      const [hasLock, release] = await tryLock(client, name, { timeout });
      if (!hasLock) throw new Contended(name);
      return held(name, release);
    },
    command: (...args) => client.sendCommand(args.map(String)),
  };
}
