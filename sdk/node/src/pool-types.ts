import type { Route } from "./route.js";

/** What all users of a pool agree on. */
export interface PoolOptions {
  /** The number of partitions, from 1 to 65,536. It cannot change once the pool exists. */
  partitions: number;
}

/** How a worker joins its pool. */
export interface WorkerOptions<State = unknown> {
  /** Names the worker, in 1 to 128 bytes. A worker waits while another one has its ID. */
  id: string;
  /** Where routers reach the worker, in up to 256 bytes. */
  address?: string | undefined;
  /**
   * Is called at the start and then every 2 s. If it fails, takes over 5 s, or gives a falsy result
   * other than `undefined`, the cluster moves the partitions to healthy workers. A call that takes
   * longer is abandoned. While three of those are still running, no further one begins.
   */
  healthy?: (() => unknown) | undefined;
  /**
   * Returns the {@link Partition.state} of a partition, before its work and its blocks begin. It is
   * repeated like work that fails, until the partition must move.
   */
  load?: ((partition: Partition) => State | PromiseLike<State>) | undefined;
  /**
   * Is called once at a move, after the work and all blocks have ended, while the token is still
   * valid. It is not called after a loss, or if `load` has not succeeded. Its failure is a warning
   * of the process, and the partition moves all the same.
   */
  save?: ((partition: Partition<State>) => unknown) | undefined;
  /**
   * How long the partitions outlive a worker that has crashed, from 500 ms to one day. The default
   * is 10,000. Keep the synchronous steps of all partitions together below a tenth of it.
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
export interface Partition<State = unknown> {
  /** Its number, from 0. */
  readonly number: number;
  /** The name of its fence, which is `POOL/NUMBER`. */
  readonly name: string;
  /** The fencing token, which is higher for each owner. Send it with each write. */
  readonly token: bigint;
  /** The result of {@link WorkerOptions.load}. It is undefined inside `load`, and without one. */
  readonly state: State;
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

/** Works on one partition until {@link Partition.moving} aborts. Blocks may outlast it. */
export type PartitionWork<State = unknown> = (partition: Partition<State>) => unknown;

/** Partitions that workers share, so that each key has one owner. `Locker.pool` returns it. */
export interface Pool<State = unknown> {
  readonly name: string;
  readonly partitions: number;
  /**
   * The cluster has accepted the start of this process's worker, so it can take over from another.
   * It is false after a loss until the next start, and once the worker begins to leave. Use it for
   * a readiness probe; it sends no request.
   */
  readonly started: boolean;

  /**
   * Joins the pool, which it creates if it is missing, and calls `work` for each partition that
   * this worker owns. Work that fails is repeated after a pause that grows to 10 s. Work that
   * returns early is not repeated. Both are warnings of the process.
   *
   * It waits out outages, and joins again after a loss, once all work has returned. After
   * {@link Pool.leave} or `Locker.close`, it hands all partitions over, and resolves. A pool has
   * one `run` at a time. All its functions see the `AsyncLocalStorage` values of this call.
   *
   * @throws `LockLostError` after an eviction.
   * @throws `CoorddError` if work still runs 30 s after a loss.
   * @throws `MisconfiguredError` if the nodes refuse the first join or the renewals, or if the pool
   * was deleted or has another number of partitions.
   * @throws `LockerClosedError` if `Locker.close` was called before.
   */
  run<S extends State = State>(options: WorkerOptions<S>, work?: PartitionWork<S>): Promise<void>;

  /**
   * Hands the partitions over, and ends {@link Pool.run}. The Locker and `owner` keep working, and
   * a later `run` joins again.
   *
   * It resolves to true when the worker has left, or if there is none. It resolves to false after
   * `timeoutMs`, which is 25,000 by default, and at once if a function or a block of this worker
   * calls it. The hand-over then goes on.
   */
  leave(options?: { timeoutMs?: number | undefined }): Promise<boolean>;

  /**
   * Runs `work` if the worker of {@link Pool.run} owns the key, and returns its result. A move
   * waits until the work has settled, and refuses further calls meanwhile. Calls for one key can
   * run concurrently.
   *
   * @throws `NotOwnerError` if the worker does not own the key, is handing it over, or has not
   * loaded its state within 5 s.
   * @throws `ParkedError` if an operator has parked the key's partition.
   * @throws `LockLostError` if the partition was lost before the work ended. An error of the work
   * has it as its property `lockLost`.
   */
  serve<T>(
    key: string | Uint8Array,
    work: (partition: Partition<State>) => T | PromiseLike<T>,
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
