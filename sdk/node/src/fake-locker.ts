import { checkOptions } from "./arguments.js";
import { checkName } from "./claims.js";
import { Events } from "./events.js";
import { FakeCluster, fakeEngines } from "./fake-cluster.js";
import { Locker } from "./locker.js";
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

  /**
   * While the cluster is unavailable, new calls fail at once with an `UnavailableError`, no wait is
   * granted, and holds are lost at their deadline.
   */
  setAvailable(available: boolean): void {
    if (typeof available !== "boolean") throw new TypeError("available must be a boolean");
    this.#cluster.setAvailable(available);
  }
}
