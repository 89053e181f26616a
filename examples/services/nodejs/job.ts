// A job with node-cron: job.js [CRON]. Of all instances, one writes a row at each scheduled time.
// job.js --run 2027-01-31T03:00:00Z makes up for one run by hand, unless it is done.
import { type Held, Locker } from "coordd";
import knex from "knex";
import cron, { type TaskContext } from "node-cron";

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
  held.done(); // marks the run at once, in case the process crashes before it returns
}

// The scheduled time names the run, so a late or early instance asks for the same one.
async function run(scheduled: Date): Promise<void> {
  const tick = scheduled.toISOString();
  // With a wait above the work's time plus the TTL, this call takes over a run that fails. The mark
  // must outlast the step of the schedule, so a monthly job needs a larger keepMs.
  const options = { waitMs: 600_000, keepMs: 26 * 3_600_000 };
  console.log(tick, await locker.once(name, tick, options, write));
}

const [schedule = "0 * * * *", time] = process.argv.slice(2);
if (schedule === "--run") {
  await run(new Date(time)).finally(() => db.destroy());
} else {
  const task = ({ date }: TaskContext) =>
    run(date).catch((error: unknown) => console.error(date.toISOString(), "failed:", error));
  cron.schedule(schedule, task, { timezone: "UTC" });
}
