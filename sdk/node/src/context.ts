import { AsyncLocalStorage, AsyncResource } from "node:async_hooks";

/** A copy of the values of all AsyncLocalStorages, such as a request's trace or transaction. */
export type Context = Pick<AsyncResource, "runInAsyncScope">;

export function currentContext(): Context {
  return new AsyncResource("coordd");
}

/**
 * Timers and sockets keep the context in which they were made, and pass it to their callbacks. A
 * Locker's are shared by all its callers, so they get the context that has loaded this module.
 */
export const SHARED_CONTEXT = currentContext();

/** One call of a user's function. Timers that it has started keep its context after its end. */
export interface UserCall {
  readonly worker: object;
  isRunning: boolean;
}

const userCalls = new AsyncLocalStorage<readonly UserCall[]>();

/** Calls `body` so that {@link isCalledBy} recognizes it, until `call.isRunning` is cleared. */
export function runAs<T>(call: UserCall, body: () => T): T {
  const outer = userCalls.getStore()?.filter((one) => one.isRunning) ?? [];
  return userCalls.run([...outer, call], body);
}

/** Reports whether the caller is part of a running function or block of this worker. */
export function isCalledBy(worker: object): boolean {
  return userCalls.getStore()?.some((call) => call.isRunning && call.worker === worker) ?? false;
}

/**
 * Reports whether a function or a block awaits the caller, which must have just resumed from an
 * `await`. Its stack trace then lists the async functions that wait for it. A context cannot tell,
 * because timers and event handlers inherit it. A very deep or minified stack gives false.
 */
export function isAwaitedByWorker(): boolean {
  return /\b(callInWorker|OwnedPartition\.serve)\b/.test(String(new Error().stack));
}

/** Calls a function of a worker in the context of its `run`. */
export async function callInWorker<T>(
  worker: { readonly context: Context },
  body: () => T | PromiseLike<T>,
): Promise<T> {
  const call = { worker, isRunning: true };
  try {
    return await worker.context.runInAsyncScope(() => runAs(call, () => start(body)));
  } finally {
    call.isRunning = false;
  }
}

/** A thenable, such as a query of Knex, begins its work when it is awaited. */
async function start<T>(body: () => T | PromiseLike<T>): Promise<T> {
  return await body();
}
