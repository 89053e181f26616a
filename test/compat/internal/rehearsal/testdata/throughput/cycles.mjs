// The program for Node.js; see the package comment of rehearsal.
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { createInterface } from "node:readline";
import { Locker } from "coordd";

const [library, callers, url, tlsCa] = process.argv.slice(2);
let count = 0;

function connect() {
  if (library === "coordd-node") {
    const locker = new Locker({ endpoints: url, tlsCa });
    return (name) => locker.withLock(name, { waitMs: 30_000 }, () => count++);
  }
  const require = createRequire(import.meta.url);
  const [Redis, { Mutex }] = [require("ioredis"), require("redis-semaphore")];
  const client = new Redis(url, { tls: { ca: readFileSync(tlsCa) } });
  return async (name) => {
    const mutex = new Mutex(client, name, { lockTimeout: 30_000 });
    await mutex.acquire();
    count++;
    await mutex.release();
  };
}

const cycle = connect();

async function repeat(name) {
  for (;;) await cycle(name);
}

for (let i = 0; i < Number(callers); i++) repeat(`${process.pid}:${i}`);
createInterface({ input: process.stdin }).on("line", () => console.log(count));
