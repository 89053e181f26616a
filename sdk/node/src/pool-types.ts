import type { Route } from "./route.js";

/** What all users of a pool agree on. */
export interface PoolOptions {
  /** The number of partitions, from 1 to 65,536. It cannot change once the pool exists. */
  partitions: number;
}

/** How a worker joins its pool. */
export interface WorkerOptions {
  /** Names the worker, in 1 to 128 bytes. A worker waits while another one has its ID. */
  id: string;
  /** Where routers reach the worker, in up to 256 bytes. */
  address?: string | undefined;
  /**
   * Is called at the start and then every 2 s. If it fails, takes over 5 s, or gives a falsy result
   * other than `undefined`, the cluster moves the partitions to healthy workers.
   */
  healthy?: (() => unknown) | undefined;
  /**
   * How long the partitions outlive a worker that has crashed, from 500 ms to one day. The default
   * is 10,000. An event loop that is blocked for about half of it can lose them.
   */
  ttlMs?: number | undefined;
  /** Hands all partitions over. The call then rejects with the signal's reason. */
  signal?: AbortSignal | undefined;
}

/** How to look up the owner of a key. */
export interface OwnerOptions {
  /** A route that has failed. The call waits until the key has an owner with another token. */
  newerThan?: Route | undefined;
  /** How long to wait for the first table, or for a newer route. The default is 5,000. */
  waitMs?: number | undefined;
}

/** A partition that this worker owns, as its work sees it. The properties can be destructured. */
export interface Partition {
  /** Its number, from 0. */
  readonly number: number;
  /** The name of its fence, which is `POOL/NUMBER`. */
  readonly name: string;
  /** The fencing token, which is higher for each owner. Send it with each write. */
  readonly token: bigint;
  /** Aborts when the partition must move, or is lost. A move waits until the work has returned. */
  readonly moving: AbortSignal;
  /** Aborts with a `LockLostError` when the partition is lost, or has been handed over. */
  readonly signal: AbortSignal;
  /**
   * Throws a `LockLostError` unless the partition is safe for `ms` more milliseconds, 0 by default.
   * It sends no request. A partition that must move is still safe.
   */
  readonly check: (ms?: number) => void;
}

/** Works on one partition until {@link Partition.moving} aborts. */
export type PartitionWork = (partition: Partition) => unknown;

/** Partitions that workers share, so that each key has one owner. `Locker.pool` returns it. */
export interface Pool {
  readonly name: string;
  readonly partitions: number;

  /**
   * Joins the pool, which it creates if it is missing, and calls `work` for each partition that
   * this worker owns. Work that fails is repeated after a pause that grows to 10 s. Work that
   * returns early is not repeated. Both are warnings of the process.
   *
   * It waits out outages, and joins again after a loss, once all work has returned. After
   * `Locker.close`, it hands all partitions over, and resolves. A pool has one `run` at a time.
   *
   * @throws `LockLostError` after an eviction, or if work still runs 30 s after a loss.
   * @throws `MisconfiguredError` if the nodes refuse the first join or the renewals, or if the pool
   * was deleted or has another number of partitions.
   * @throws `LockerClosedError` if `Locker.close` was called before.
   */
  run(options: WorkerOptions, work?: PartitionWork): Promise<void>;

  /**
   * Runs `work` if the worker of {@link Pool.run} owns the key, and returns its result. A move
   * waits until the work has settled, and refuses further calls meanwhile.
   *
   * @throws `NotOwnerError` if the worker does not own the key, or is handing it over.
   * @throws `ParkedError` if an operator has parked the key's partition.
   * @throws `LockLostError` if the partition was lost before the work ended. An error of the work
   * has it as its property `lockLost`.
   */
  serve<T>(
    key: string | Uint8Array,
    work: (partition: Partition) => T | PromiseLike<T>,
  ): Promise<T>;

  /**
   * Returns the owner of a key from a local table, which the first call fetches and the cluster
   * keeps up to date. It also answers during an outage. If `newerThan` has not changed when the
   * wait ends, it returns the current route.
   *
   * @throws `ParkedError` if an operator has parked the key's partition.
   * @throws `UnavailableError` if it has no table when the wait ends, as before the pool exists.
   * @throws `MisconfiguredError` and `LockerClosedError` as {@link Pool.run} does.
   */
  owner(key: string | Uint8Array, options?: OwnerOptions): Promise<Route>;

  /**
   * Returns the partition of a key, as all clients compute it. Text counts as its UTF-8 bytes.
   *
   * @throws `TypeError` if the key has a lone surrogate, as in every method with a key.
   */
  partition(key: string | Uint8Array): number;
}
