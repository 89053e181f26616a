// A Fastify worker behind gateway.ts: counter.js HOST:PORT. It counts the requests for its keys.
import { Locker, NotOwnerError, ParkedError, type Partition } from "coordd";
import Fastify, { type FastifyRequest } from "fastify";

import { fenced, healthy } from "./database.js";

const READ = "SELECT value FROM counters WHERE key = $1";
const WRITE = "INSERT INTO counters VALUES ($1, $2) ON CONFLICT (key) DO UPDATE SET value = $2";

interface State {
  /** Committed values. With many keys, limit its size. */
  cache: Map<string, bigint>;
  /** The latest increment. Blocks run concurrently, so each waits for the one before. */
  last: Promise<unknown>;
}

const address = process.argv[2];
const locker = new Locker();
const pool = locker.pool<State>("counters", { partitions: 32 });

// After the fence, no former owner can write, so the cache stays right. There is nothing to save,
// because each increment is committed before its answer.
const load = (part: Partition) =>
  fenced(part, async (): Promise<State> => ({ cache: new Map(), last: Promise.resolve() }));

async function increment(key: string, part: Partition<State>): Promise<bigint> {
  // With a slow database, a long queue would delay the move.
  if (part.moving.aborted) throw new NotOwnerError(`${part.name} is moving`);
  const { cache } = part.state;
  const cached = cache.get(key);
  cache.delete(key); // a commit that fails may still have taken effect
  const value = await fenced(part, async (tx) => {
    const next = (cached ?? BigInt((await tx.query(READ, [key])).rows[0]?.value ?? 0)) + 1n;
    await tx.query(WRITE, [key, next]);
    return next;
  });
  cache.set(key, value);
  return value;
}

function keyOf({ headers }: FastifyRequest): string {
  const [plain, escaped] = [headers["coordd-pool-key"], headers["coordd-pool-key-escaped"]];
  const utf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
  if (typeof plain === "string") return utf8.decode(Buffer.from(plain, "latin1"));
  if (typeof escaped === "string") return decodeURIComponent(escaped);
  throw new Error("the request has no key");
}

function refusalHeaders(error: NotOwnerError | ParkedError): Record<string, string> {
  const headers = { "Coordd-Pool": pool.name, "Coordd-Pool-Worker": address };
  if (error instanceof ParkedError) return { ...headers, "Coordd-Pool-Parked": "1" };
  if (!error.route) return headers;
  const { incarnation, partition, worker, token } = error.route;
  const isElsewhere = worker !== "" && worker !== address;
  return {
    ...headers,
    "Coordd-Pool-Incarnation": incarnation,
    "Coordd-Pool-Partition": String(partition),
    ...(isElsewhere && {
      "Coordd-Pool-Owner": worker,
      "Coordd-Pool-Address": error.route.address,
      "Coordd-Pool-Token": String(token),
    }),
  };
}

// While the server drains, a late request must get 421, after which the gateway tries again.
const app = Fastify({ return503OnClosing: false, requestTimeout: 30_000 });
// The connection of a request that outlasts the port would otherwise delay the exit.
app.addHook("onSend", async (_, reply) => {
  if (!app.server.listening) reply.header("Connection", "close");
});

app.get("/ready", (_, reply) => reply.code(pool.started ? 200 : 503).send());

app.post("/", async (request, reply) => {
  let key: string;
  let value: bigint | undefined;
  try {
    key = keyOf(request);
  } catch (error) {
    return reply.code(400).send(String(error));
  }
  try {
    await pool.serve(key, async (part) => {
      const counted = part.state.last.then(() => increment(key, part));
      part.state.last = counted.catch(() => {});
      value = await counted;
    });
  } catch (error) {
    if (error instanceof NotOwnerError || error instanceof ParkedError) {
      return reply.code(421).headers(refusalHeaders(error)).send(error.message);
    }
    console.error(error);
  }
  // A loss after the commit is no failure, because the guard has accepted the write.
  if (value !== undefined) return String(value);
  return reply.code(503).send("the database has failed, and may have counted the request");
});

async function stop(): Promise<void> {
  const hasLeft = await pool.leave(); // the server still answers
  await app.close(); // running requests can still take locks
  await locker.close();
  if (!hasLeft) process.exit(1);
}

const { hostname, port } = new URL(`http://${address}`);
await app.listen({ host: hostname, port: Number(port || 80) });
for (const signal of ["SIGTERM", "SIGINT", "SIGUSR2"]) process.once(signal, stop);
await pool.run({ id: address, address, healthy, load }); // its failure ends the process
