// A fenced transaction with Knex: transfer.js SOURCE TARGET AMOUNT
import { Locker } from "coordd";
import knex, { type Knex } from "knex";

interface Account {
  id: number;
  balance: number;
}

const db = knex({ client: "pg", connection: process.env.DATABASE_URL });
const locker = new Locker();

async function transfer(source: number, target: number, amount: number): Promise<void> {
  const names = [`account:${source}`, `account:${target}`];
  await locker.withLock(names, { waitMs: 30_000, maxHoldMs: 10_000 }, async (held) => {
    await db.transaction(async (trx) => {
      for (const name of held.names) {
        // The types of Knex allow no bigint here.
        await trx.raw("SELECT coordd_fence(?, ?)", [name, String(held.token)]);
      }
      await add(trx, source, -amount);
      await add(trx, target, amount);
    });
    held.done(); // The commit has succeeded, so a loss of the lock is no error.
  });
}

async function add(trx: Knex.Transaction, id: number, amount: number): Promise<void> {
  const account = await trx<Account>("accounts").where({ id }).first();
  if (!account) throw new Error(`account ${id} does not exist`);
  const balance = account.balance + amount;
  if (balance < 0) throw new Error("insufficient funds");
  await trx<Account>("accounts").where({ id }).update({ balance });
}

const [source, target, amount] = process.argv.slice(2).map(Number);
await transfer(source, target, amount).finally(() => db.destroy());
console.log("transferred");
