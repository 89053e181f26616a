// A job with node-cron: job.js [CRON]. Of all instances, one writes a row at each scheduled time.
import { type Held, Locker } from "coordd";
import knex from "knex";
import cron from "node-cron";

const name = "reports:node-cron";
const db = knex({ client: "pg", connection: process.env.DATABASE_URL });
const locker = new Locker();

// The work must commit before it returns, so its transaction begins inside once.
async function write(held: Held): Promise<void> {
  const token = String(held.token);
  await db.transaction(async (trx) => {
    await trx.raw("SELECT coordd_fence(?, ?)", [name, token]);
    await trx("runs").insert({ job: name, token });
  });
  held.done();
}

cron.schedule(process.argv[2] ?? "0 * * * *", async ({ date }) => {
  // The scheduled time names the run. If your scheduler gives none, pass { periodMs } instead.
  const tick = date.toISOString();
  try {
    // With a wait above the work's time plus the TTL, this call takes over a run that fails.
    console.log(tick, await locker.once(name, tick, { waitMs: 600_000 }, write));
  } catch (error) {
    console.error(tick, "failed:", error);
  }
});
