// An outbox relay: relay.js ID. All instances share the partitions of the table outbox.
import { setTimeout as sleep } from "node:timers/promises";

import { Locker, type Partition } from "coordd";

import { db, fenced, healthy } from "./database.js";

const PUBLISH = `
  WITH sent AS (
    DELETE FROM outbox WHERE id IN (SELECT id FROM outbox WHERE part = $1 ORDER BY id LIMIT 100)
    RETURNING id, payload
  ) INSERT INTO published (id, payload, token) SELECT id, payload, $2 FROM sent ORDER BY id`;

// After an error, run calls this function again.
async function relay(part: Partition): Promise<void> {
  while (!part.moving.aborted) {
    const waiting = await db.query("SELECT 1 FROM outbox WHERE part = $1 LIMIT 1", [part.number]);
    if (waiting.rowCount) await fenced(part, (tx) => tx.query(PUBLISH, [part.number, part.token]));
    else await sleep(1000, undefined, { signal: part.moving });
  }
}

// The producers must use the same number, which the table outbox checks.
const pool = new Locker().pool("outbox", { partitions: 32 });
// SIGINT is Ctrl-C, and SIGUSR2 is a restart by nodemon.
for (const signal of ["SIGTERM", "SIGINT", "SIGUSR2"]) {
  process.once(signal, async () => (await pool.leave()) || process.exit(1));
}
await pool.run({ id: process.argv[2], healthy }, relay);
