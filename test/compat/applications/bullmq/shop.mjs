// A BullMQ worker and producer. Its queue, cache and locks share one connection. See ../doc.go for
// its events.

import { appendFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Queue, Worker } from 'bullmq';
import { Redis } from 'ioredis';
import { Mutex } from 'redis-semaphore';

const [address, instance, history, ttl] = process.argv.slice(2);

/** @type {(event: string, subject: string) => void} */
const record = (event, subject) =>
  appendFileSync(history, `bullmq ${instance} ${event} ${subject}\n`);
/** @param {Error} error */
const log = (error) => console.error(new Date(), error.message);

/** @param {() => Promise<void>} step */
async function repeat(step) {
  for (;; await sleep(200)) await step().catch(log);
}

// redis-semaphore renews in a timer, where a failure would end the process.
process.on('unhandledRejection', log);

const connection = new Redis(`redis://${address}`, { maxRetriesPerRequest: null }).on('error', log);
const queue = new Queue('orders', { connection }).on('error', log);

// The name of the scheduler and the text of the error are values that begin with a moved prefix.
new Worker('orders', async (job) => {
  if (job.name !== 'order') return;
  if (job.attemptsMade === 0) throw new Error('moved: the first attempt fails');
  record('done', job.data.id);
}, { connection, lockDuration: Number(ttl), stalledInterval: 5000, maxStalledCount: 100 })
  .on('error', log);

let number = 0;
repeat(async () => {
  const id = `${instance}-${number++}`;
  await queue.upsertJobScheduler('moved:report', { every: 60_000 });
  await queue.add('order', { id }, { attempts: 5, removeOnComplete: true });
  record('queued', id);
  await connection.set('page:last', id);
  if (await connection.get('page:last') && await queue.getWorkersCount() > 0) {
    record('cached', 'page');
  }
});

const options = { lockTimeout: Number(ttl), retryInterval: 100, refreshInterval: 1000 };
for (const group of ['moved', 'added', 'outside']) {
  repeat(async () => {
    const name = `${group}:order`;
    const mutex = new Mutex(connection, name, options);
    if (!await mutex.tryAcquire()) return;
    record('enter', name);
    await sleep(200);
    record('exit', name);
    await mutex.release();
  });
  repeat(async () => {
    const name = `${group}:leader`;
    const mutex = new Mutex(connection, name, { ...options, onLockLost: log });
    if (!await mutex.tryAcquire()) return;
    record('acquired', name);
    for (; mutex.isAcquired; await sleep(1000)) {
      if (await connection.get(`mutex:${name}`).catch(log) === mutex.identifier) {
        record('held', name);
      }
    }
    record('lost', name);
  });
}
