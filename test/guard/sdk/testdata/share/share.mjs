// node share.mjs POOL ID. The comment of the type sharedPool describes it.
import { setTimeout as sleep } from "node:timers/promises";
import { Locker } from "coordd";
import pg from "pg";

const [name, id] = process.argv.slice(2);
const database = new pg.Pool({ connectionString: process.env.DATABASE_URL, max: 2 });
const locker = new Locker();

const query = async (call, ...values) =>
  (await database.query(`SELECT ${call} AS step`, values)).rows[0].step;
const addStep = (fence, token, step) => query("add_step($1, $2, $3)", fence, token, step);

async function work(part) {
  const report = (event, value) => console.log(`${event} ${part.name} ${part.token} ${value}`);
  report("started", Date.now());
  try {
    let step = await query("last_step($1, $2)", part.name, part.token);
    while (!part.moving.aborted) {
      await sleep(200);
      step = await addStep(part.name, part.token, step + 1);
      report("wrote", step);
    }
  } finally {
    report("stopped", Date.now());
  }
}

for (const [job, run] of [[`${name}:tick`, "1"], [`${name}:period`, { periodMs: 86_400_000 }]]) {
  await locker.once(job, run, { waitMs: 60_000 }, (held) => addStep(job, held.token, 1));
}
process.on("SIGTERM", () => locker.close());
await locker.pool(name, { partitions: 16 }).run({ id, ttlMs: 8000 }, work);
await database.end();
