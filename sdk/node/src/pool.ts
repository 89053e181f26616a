import { types } from "node:util";

import { checkBytes, checkOptions, checkWork, inRange } from "./arguments.js";
import type { Engine } from "./engine.js";
import { type CoorddError, NotOwnerError, ParkedError } from "./errors.js";
import { partitionOf } from "./hash.js";
import type { OwnedPartition } from "./partition.js";
import type { OwnerOptions, Partition, PartitionWork, Pool, WorkerOptions } from "./pool-types.js";
import { closedError } from "./replies.js";
import type { Route } from "./route.js";
import { Router } from "./router.js";
import { onAbort } from "./signals.js";
import type { Table } from "./table.js";
import { ANSWER_MS, DAY_MS, now } from "./time.js";
import { Worker } from "./worker.js";

export const MAX_PARTITIONS = 65_536;
const DEFAULT_TTL_MS = 10_000;
/** A router that was refused gives its error for this long, so that each call does not ask. */
const FAILURE_MS = 1000;
const OWNER_TYPES = { newerThan: "object", waitMs: "number" };
const WORKER_TYPES = {
  id: "string",
  address: "string",
  healthy: "function",
  ttlMs: "number",
  signal: "object",
};

/** Checks the arguments of a pool's calls, and passes them to its worker and its router. */
export class LockerPool implements Pool {
  readonly #engine: Engine;
  #worker: Worker | undefined;
  #isRunning = false;
  #router: Router | undefined;

  constructor(
    engine: Engine,
    readonly name: string,
    readonly partitions: number,
  ) {
    this.#engine = engine;
  }

  async run(options: WorkerOptions, work?: PartitionWork): Promise<void> {
    checkOptions(options, WORKER_TYPES);
    if (work !== undefined) checkWork(work);
    const [engine, { healthy, signal }] = [this.#engine, options];
    const id = checkBytes("id", options.id, 1, 128);
    const address = checkBytes("address", options.address ?? "", 0, 256);
    const ttlMs = Math.ceil(inRange("ttlMs", options.ttlMs ?? DEFAULT_TTL_MS, 500, DAY_MS));
    signal?.throwIfAborted();
    if (engine.isClosed) throw closedError();
    // Work that has failed its worker by not returning still has its membership.
    if (this.#isRunning || this.#worker?.membership) {
      throw new TypeError(`this Locker already runs a worker of pool "${this.name}"`);
    }
    const { name: pool, partitions } = this;
    const settings = { pool, partitions, id, address, ttlMs, healthy, work };
    const { promise, resolve } = Promise.withResolvers<CoorddError | undefined>();
    this.#isRunning = true;
    engine.loop.run(() => (this.#worker = new Worker(engine, settings, resolve)));
    const stopListening = onAbort(signal, () => engine.loop.run(() => this.#worker?.leave()));
    const error = await promise;
    stopListening();
    this.#isRunning = false;
    if (error) throw error;
    signal?.throwIfAborted();
  }

  async serve<T>(
    key: string | Uint8Array,
    work: (partition: Partition) => T | PromiseLike<T>,
  ): Promise<T> {
    const number = this.partition(key);
    checkWork(work);
    let owned = this.#serving(number);
    if (owned) return owned.serve(work);
    // A worker that is cut off refuses all keys, and must not delay the retries of its callers.
    const waitMs = this.#engine.opens.problem ? 0 : ANSWER_MS;
    const route = await this.#route(number, { waitMs }).catch((error: unknown) => {
      if (error instanceof ParkedError) throw error;
      return undefined;
    });
    // The worker may have got the partition while the first table was on its way.
    if ((owned = this.#serving(number))) return owned.serve(work);
    const owner = route?.worker ? `; its owner is "${route.worker}"` : "";
    throw new NotOwnerError(`this worker does not serve "${this.name}/${number}"${owner}`, route);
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

  #serving(number: number): OwnedPartition | undefined {
    const owned = this.#worker?.membership?.partitions.get(number);
    return owned?.isServing() ? owned : undefined;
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
