import { types } from "node:util";

import { checkBytes, checkOptions, checkWork, inRange } from "./arguments.js";
import { isCalledBy } from "./context.js";
import type { Engine } from "./engine.js";
import { type CoorddError, NotOwnerError, ParkedError } from "./errors.js";
import { partitionOf } from "./hash.js";
import type { OwnedPartition, PartitionFunctions } from "./partition.js";
import type { OwnerOptions, Partition, PartitionWork, Pool, WorkerOptions } from "./pool-types.js";
import { closedError } from "./replies.js";
import type { Route } from "./route.js";
import { Router } from "./router.js";
import { onAbort } from "./signals.js";
import type { Table } from "./table.js";
import { ANSWER_MS, DAY_MS, now } from "./time.js";
import { warn } from "./warn.js";
import { ONE_PROCESS, Worker } from "./worker.js";

export const MAX_PARTITIONS = 65_536;
const DEFAULT_TTL_MS = 10_000;
/** Kubernetes kills a process 30 s after SIGTERM by default. */
const LEAVE_MS = 25_000;
const BRIEF_WAIT_MS = 2000;
const LOAD_MS = 5000;
/** A router that was refused gives its error for this long, so that each call does not ask. */
const FAILURE_MS = 1000;
const OWNER_TYPES = { newerThan: "object", waitMs: "number" };
const WORKER_TYPES = {
  id: "string",
  address: "string",
  healthy: "function",
  load: "function",
  save: "function",
  ttlMs: "number",
  signal: "object",
};

/** Checks the arguments of a pool's calls, and passes them to its worker and its router. */
export class LockerPool implements Pool {
  /** A fake sets it. It resolves once its worker has a partition that a test has assigned. */
  awaitAssigned: ((number: number, isReady: () => boolean) => Promise<void>) | undefined;
  readonly #engine: Engine;
  /** The latest one, which may have ended. */
  #worker: Worker | undefined;
  /** A worker that has outlasted one wait for its end does not delay the close. */
  #overdue: Worker | undefined;
  #router: Router | undefined;

  constructor(
    engine: Engine,
    readonly name: string,
    readonly partitions: number,
  ) {
    this.#engine = engine;
  }

  get started(): boolean {
    return this.#worker?.hasStarted ?? false;
  }

  /** Reports whether the caller is a function or a block of the worker. */
  get isCalledByWorker(): boolean {
    return this.#worker !== undefined && !this.#worker.hasEnded && isCalledBy(this.#worker);
  }

  async run<State>(options: WorkerOptions<State>, work?: PartitionWork<State>): Promise<void> {
    checkOptions(options, WORKER_TYPES);
    if (work !== undefined) checkWork(work);
    const [engine, { healthy, load, save, signal }] = [this.#engine, options];
    const id = checkBytes("id", options.id, 1, 128);
    const address = checkBytes("address", options.address ?? "", 0, 256);
    const ttlMs = Math.ceil(inRange("ttlMs", options.ttlMs ?? DEFAULT_TTL_MS, 500, DAY_MS));
    signal?.throwIfAborted();
    if (engine.isClosed) throw closedError();
    if (this.#worker && !this.#worker.hasEnded) {
      throw new TypeError(`this Locker already runs a worker of pool "${this.name}"`);
    }
    const { name: pool, partitions } = this;
    const functions = { load, work, save } as PartitionFunctions;
    const settings = { pool, partitions, id, address, ttlMs, healthy, ...functions };
    const { promise, resolve } = Promise.withResolvers<CoorddError | undefined>();
    let worker: Worker;
    engine.loop.run(() => (this.#worker = worker = new Worker(engine, settings, resolve)));
    const stopListening = onAbort(signal, () => engine.loop.run(() => worker.leave()));
    const error = await promise;
    stopListening();
    if (error) throw error;
    signal?.throwIfAborted();
  }

  async leave(options: { timeoutMs?: number | undefined } = {}): Promise<boolean> {
    checkOptions(options, { timeoutMs: "number" });
    const timeoutMs = inRange("timeoutMs", options.timeoutMs ?? LEAVE_MS, 0, Infinity);
    const worker = this.#worker;
    if (!worker) return true;
    this.#engine.loop.run(() => worker.leave());
    return !this.isCalledByWorker && this.#waitForEnd(worker, timeoutMs);
  }

  /** Waits for the worker of a Locker that has been closed. */
  async waitAfterClose(): Promise<void> {
    const worker = this.#worker;
    if (!worker || worker === this.#overdue || (await this.#waitForEnd(worker, LEAVE_MS))) return;
    warn(`close has stopped waiting for ${worker.subject}, whose work has not ended`);
  }

  /** It is for a caller that the worker may be waiting for. */
  async waitBriefly(): Promise<void> {
    await this.#worker?.waitForEnd(BRIEF_WAIT_MS);
  }

  async serve<T>(
    key: string | Uint8Array,
    work: (partition: Partition) => T | PromiseLike<T>,
  ): Promise<T> {
    const number = this.partition(key);
    checkWork(work);
    let owned = this.#serving(number);
    if (owned?.isLoaded) return owned.serve(work);
    if (!owned) {
      await this.awaitAssigned?.(
        number,
        () => !!this.#serving(number) || !!this.#worker?.isLeaving,
      );
      // The worker may get the partition while the first table is on its way.
      const route = this.#serving(number) ? undefined : await this.#routeOfRefusal(number);
      if (!(owned = this.#serving(number))) throw this.#notOwner(number, route);
    }
    if (!owned.isLoaded) await owned.waitForLoad(LOAD_MS);
    if (owned.isServing() && owned.isLoaded) return owned.serve(work);
    throw this.#notOwner(number, await this.#routeOfRefusal(number));
  }

  async owner(key: string | Uint8Array, options: OwnerOptions = {}): Promise<Route> {
    checkOptions(options, OWNER_TYPES);
    return this.#route(this.partition(key), options);
  }

  partition(key: string | Uint8Array): number {
    if (typeof key === "string" || types.isUint8Array(key))
      return partitionOf(key, this.partitions);
    throw new TypeError("key must be a string or a Uint8Array");
  }

  async #waitForEnd(worker: Worker, ms: number): Promise<boolean> {
    const hasEnded = await worker.waitForEnd(ms);
    if (!hasEnded) this.#overdue = worker;
    return hasEnded;
  }

  #serving(number: number): OwnedPartition | undefined {
    const owned = this.#worker?.assignment?.partitions.get(number);
    return owned?.isServing() ? owned : undefined;
  }

  #routeOfRefusal(number: number): Promise<Route | undefined> {
    // A worker that is cut off refuses all keys, and must not delay the retries of its callers.
    const waitMs = this.#engine.opens.problem ? 0 : ANSWER_MS;
    return this.#route(number, { waitMs }).catch((error: unknown) => {
      if (error instanceof ParkedError) throw error;
      return undefined;
    });
  }

  #notOwner(number: number, route: Route | undefined): NotOwnerError {
    const worker = this.#worker?.hasEnded ? undefined : this.#worker;
    const owned = worker?.assignment?.partitions.get(number);
    let message = `this worker does not serve "${this.name}/${number}"`;
    if (route?.worker) message += `; its owner is "${route.worker}"`;
    if (!worker) {
      message += `; no call of run is active in this process, and ${ONE_PROCESS}`;
    } else if (owned?.isServing() && !owned.isLoaded) {
      message += "; its state is not loaded yet";
    } else if (route?.worker === worker.settings.id) {
      const cause = "the partition is moving, or another process has that ID";
      message += `, which is this worker's own ID: ${cause}; ${ONE_PROCESS}`;
    }
    return new NotOwnerError(message, route);
  }

  async #route(number: number, { newerThan, waitMs = ANSWER_MS }: OwnerOptions): Promise<Route> {
    inRange("waitMs", waitMs, 0, Infinity);
    if (newerThan !== undefined && newerThan?.partition !== number) {
      throw new TypeError("newerThan must be a route of the key's partition");
    }
    const isSatisfied = (table: Table) => {
      if (!newerThan || table.parked.has(number)) return true;
      const { worker, token, incarnation } = table.route(number);
      return worker !== "" && (token !== newerThan.token || incarnation !== newerThan.incarnation);
    };
    let table = this.#router?.table;
    if (!table || !isSatisfied(table)) table = await this.#startRouter().wait(isSatisfied, waitMs);
    if (table.parked.has(number)) throw new ParkedError(`"${this.name}/${number}" is parked`);
    return table.route(number);
  }

  #startRouter(): Router {
    if (this.#engine.isClosed) throw closedError();
    const failure = this.#router?.failure;
    if (failure && now() < failure.time + FAILURE_MS) throw failure.error;
    if (!this.#router || failure)
      this.#router = new Router(this.#engine, this.name, this.partitions);
    return this.#router;
  }
}
