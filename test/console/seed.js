// What a cluster at work has: locks with queues, sessions, a pool, and something that went wrong.

/** @typedef {(...words: string[]) => Promise<any>} Cli */

const long = '3600000'; // ms

/** @param {number} thread */
export const redissonField = (thread) => `8743c9c0-0795-4907-87fd-6c719a6b4586:${thread}`;

/** A name that is dangerous where names are read as HTML. */
export const hostile = '<img src=x onerror=alert(1)>';

/**
 * @param {Cli} cli
 * @param {string} name
 */
export async function open(cli, name) {
  const { session, secret } = await cli('SESSION.OPEN', 'PX', long, 'NAME', name);
  return ['SESSION', session, secret];
}

/** @param {Cli} cli */
export async function seed(cli) {
  const worker = await open(cli, 'billing-7c9f');
  const other = await open(cli, 'billing-b21e');
  const third = await open(cli, 'reports-0');
  for (const name of ['invoices/eu', 'invoices/us', 'payout:4711', 'ledger']) {
    await cli('LOCK.ACQUIRE', name, ...worker, 'META', 'run 2231');
  }
  await cli('LOCK.ACQUIRE', 'payout:4711', ...other, 'WAIT', long, 'ASYNC');
  await cli('LOCK.ACQUIRE', 'payout:4711', ...third, 'WAIT', long, 'ASYNC');
  await cli('LOCK.ACQUIRE', 'ledger', ...third, 'WAIT', long, 'ASYNC');
  await cli('LOCK.ACQUIRE', 'catalogue', ...other, 'SHARED');
  await cli('LOCK.ACQUIRE', 'catalogue', ...third, 'SHARED');
  await cli('SEMAPHORE.ACQUIRE', 'gpu', '5', ...third, 'PERMITS', '2');
  await cli('LOCK.ACQUIRE', hostile, ...other, 'META', hostile);
  for (const cron of ['nightly-report', 'rotate-keys', 'vacuum']) {
    await cli('SET', `cron:${cron}`, `host-${cron.length}`, 'NX', 'PX', long);
  }
  const stuck = await open(cli, 'import-3');
  for (const reason of ['the import hangs', 'its machine is down']) {
    await cli('LOCK.ACQUIRE', 'import', ...stuck);
    await cli('LOCK.FORCE', 'import', 'REASON', reason, 'NOW');
  }
  await cli('LOCK.ACQUIRE', 'import', ...third);
  // Workers that join within this time share the partitions at once, however slow the machine is.
  await cli('POOL.CREATE', 'orders', 'DEBOUNCE', '5000');
  for (const [i, name] of ['orders-0', 'orders-1', 'orders-2'].entries()) {
    await join(cli, name, 'abc'[i]);
  }
  await cli('POOL.ALTER', 'orders', 'DEBOUNCE', '1000');
}

/**
 * @param {Cli} cli
 * @param {string} name
 * @param {string} zone
 */
export async function join(cli, name, zone) {
  const [, session, secret] = await open(cli, name);
  await cli('POOL.JOIN', 'orders', name, 'SESSION', session, secret, 'ZONE', zone);
}

/**
 * Starts a run of a job, and returns the ways to end it.
 * @param {Cli} cli
 * @param {string} name
 * @param {string} tick
 */
export async function startRun(cli, name, tick, client = 'cron-1') {
  const session = await open(cli, client);
  const token = String((await cli('LOCK.ACQUIRE', name, ...session, 'TICK', tick)).token);
  return {
    succeed: () => cli('JOB.DONE', name, token, 'TICK', tick, ...session, 'CLOSE'),
    mark: () => cli('JOB.DONE', name, token, 'TICK', tick, ...session, 'HOLD'),
    fail: () => cli('SESSION.CLOSE', ...session.slice(1)),
    lose: () => cli('LOCK.FORCE', name, 'REASON', 'its machine is down', 'NOW'),
  };
}
