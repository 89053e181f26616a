// An outbox relay: relay.js ID. All instances share the partitions of the table outbox.
import { setTimeout as sleep } from "node:timers/promises";

import { Locker, type Partition } from "coordd";
import knex from "knex";

const PUBLISH = `
  WITH sent AS (
    DELETE FROM outbox WHERE id IN (SELECT id FROM outbox WHERE part = ? ORDER BY id LIMIT 100)
    RETURNING id, payload
  ) INSERT INTO published (id, payload, token) SELECT id, payload, ? FROM sent ORDER BY id`;

// The partitions share a few connections.
const db = knex({ client: "pg", connection: process.env.DATABASE_URL, pool: { min: 0, max: 4 } });
const locker = new Locker();

// After an error, run calls this function again.
async function relay({ number, name, token, moving }: Partition): Promise<void> {
  while (!moving.aborted) {
    if (await db("outbox").where({ part: number }).first("id")) {
      await db.transaction(async (trx) => {
        await trx.raw("SELECT coordd_fence(?, ?)", [name, String(token)]);
        await trx.raw(PUBLISH, [number, String(token)]);
      });
    } else {
      await sleep(1000, undefined, { signal: moving });
    }
  }
}

process.once("SIGTERM", () => void locker.close()); // hands the partitions over, and ends run
await locker
  .pool("outbox", { partitions: 32 })
  .run({ id: process.argv[2], healthy: () => db.raw("SELECT 1") }, relay)
  .finally(() => db.destroy());
