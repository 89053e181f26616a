import { checkCount, checkOptions } from "./arguments.js";
import { checkName } from "./claims.js";
import { Events } from "./events.js";
import { FakeCluster, fakeEngines } from "./fake-cluster.js";
import { Locker } from "./locker.js";
import { type LockerPool, MAX_PARTITIONS } from "./pool.js";
import type { Pool, PoolOptions } from "./pool-types.js";
import type { LockerOptions } from "./types.js";

/**
 * A `Locker` for unit tests, whose cluster is in its own memory. It uses no network, variable or
 * file. Its times are real, also under fake timers. Its controls have taken effect when they return.
 */
export class FakeLocker extends Locker {
  readonly #cluster: FakeCluster;

  constructor(options: Pick<LockerOptions, "onEvent"> = {}) {
    checkOptions(options, { onEvent: "function" });
    const [cluster, key] = [new FakeCluster(Events.of(options.onEvent)), {}];
    fakeEngines.set(key, cluster.engine);
    super(key);
    this.#cluster = cluster;
  }

  /** Makes another client, named "other", hold a lock. It throws if the name is in use. */
  take(name: string): void {
    this.#cluster.take(checkName(name));
  }

  /** Ends the hold that {@link FakeLocker.take} has begun. It throws if there is none. */
  release(name: string): void {
    this.#cluster.release(checkName(name));
  }

  /** Makes this locker lose its holds of a name, and frees the name. It throws if it has none. */
  lose(name: string): void {
    this.#cluster.lose(checkName(name));
  }

  /** The worker of this pool owns only the partitions that {@link FakeLocker.assign} gives it. */
  override pool<State = unknown>(name: string, options: PoolOptions): Pool<State> {
    const pool = super.pool<State>(name, options);
    const fake = this.#cluster.pool(name);
    fake.partitions = pool.partitions;
    (pool as unknown as LockerPool).awaitAssigned = (number, isReady) =>
      fake.awaitAssigned(number, () => isReady() || !this.#cluster.isServing);
    return pool;
  }

  /**
   * Gives a partition to the worker of the pool with this name, before or after it has joined. A
   * call of `serve` waits for up to 5 s until the worker has it.
   */
  assign(pool: string, partition: number): void {
    this.#control("assign", pool, partition);
  }

  /** Makes the worker hand a partition over. It throws unless the partition is assigned. */
  revoke(pool: string, partition: number): void {
    this.#control("revoke", pool, partition);
  }

  /** Makes the worker lose a partition. It throws unless the worker owns it. */
  losePartition(pool: string, partition: number): void {
    this.#control("lose", pool, partition);
  }

  /**
   * While the cluster is unavailable, new calls fail at once with an `UnavailableError`, no wait is
   * granted, and holds are lost at their deadline.
   */
  setAvailable(available: boolean): void {
    if (typeof available !== "boolean") throw new TypeError("available must be a boolean");
    this.#cluster.setAvailable(available);
  }

  #control(control: "assign" | "revoke" | "lose", name: string, partition: number): void {
    const pool = this.#cluster.pool(checkName(name, "pool"));
    checkCount("partition", partition, (pool.partitions ?? MAX_PARTITIONS) - 1, 0);
    this.#cluster.control(() => pool[control](partition));
  }
}
