// The connections to PostgreSQL of relay.ts and counter.ts.
import type { Partition } from "coordd";
import pg from "pg";

function connect(max: number): pg.Pool {
  const pool = new pg.Pool({
    connectionString: process.env.DATABASE_URL,
    max,
    allowExitOnIdle: true,
    // A partition moves only after its work has ended, so no call may wait without a limit.
    connectionTimeoutMillis: 15_000,
    statement_timeout: 5000,
    query_timeout: 6000, // for a server that does not answer
    idle_in_transaction_session_timeout: 10_000, // a paused process would block the next owner
  });
  // Without a listener, a broken connection would end the process.
  pool.on("error", console.error).on("connect", (client) => client.on("error", console.error));
  return pool;
}

/** All partitions share these connections. */
export const db = connect(4);

// The check has its own connection, so that it does not queue behind a backlog.
const checks = connect(1);
export const healthy = () => checks.query("SELECT 1");

/** Runs `work` in a transaction that the guard refuses once the partition has a newer owner. */
export async function fenced<T>(part: Partition, work: (tx: pg.PoolClient) => Promise<T>) {
  const tx = await db.connect();
  try {
    await tx.query("BEGIN");
    await tx.query("SELECT coordd_fence($1, $2)", [part.name, part.token]);
    const result = await work(tx);
    await tx.query("COMMIT");
    tx.release();
    return result;
  } catch (error) {
    tx.release(true); // closes the connection, which rolls back
    throw error;
  }
}
