// A leader's loop: leader.js ADDRESS. Of all instances, one writes a report every second.
import { setTimeout as sleep } from "node:timers/promises";

import { type Held, Locker, LockerClosedError, MisconfiguredError } from "coordd";
import knex from "knex";

const name = "reports:leader";
const db = knex({ client: "pg", connection: process.env.DATABASE_URL });
const locker = new Locker();
let stopping = false;

process.once("SIGTERM", () => {
  stopping = true; // ends the work of a leader
  void locker.close(); // ends the wait of a standby
});

async function lead(held: Held): Promise<void> {
  const token = String(held.token);
  console.log(`leading with token ${token}`);
  while (!(await held.waitLost(1000)) && !stopping) {
    await db.transaction(async (trx) => {
      await trx.raw("SELECT coordd_fence(?, ?)", [name, token]);
      await trx("reports").insert({ token });
    });
  }
}

for (;;) {
  try {
    const leader = await locker.holder(name);
    if (leader) console.log(`following ${leader.meta}`);
    await locker.withLock(name, { waitMs: Infinity, ttlMs: 10_000, meta: process.argv[2] }, lead);
  } catch (error) {
    if (error instanceof LockerClosedError) break;
    if (error instanceof MisconfiguredError) throw error;
    console.log(`not leading: ${String(error)}`);
    await sleep(1000);
  }
}
await db.destroy();
