import type { Route } from "./route.js";
import { integer, list, text } from "./replies.js";
import type { Reply } from "./resp.js";

/** A copy of the owners of a pool's partitions. */
export class Table {
  version = 0;
  parked = new Set<Reply>();
  readonly #owners = new Map<number, { worker: string; token: bigint }>();
  #addresses = new Map<Reply | undefined, string>();

  /** The first update must be a whole table. */
  constructor(readonly incarnation: string) {}

  route(partition: number): Route {
    const { worker, token } = this.#owners.get(partition) ?? { worker: "", token: 0n };
    const address = this.#addresses.get(worker) ?? "";
    return { partition, worker, address, token, incarnation: this.incarnation };
  }

  /** Applies a table of this incarnation unless it is old. False means that changes were missed. */
  update(reply: Reply): boolean {
    const [from, version] = [Number(integer(reply, "from")), Number(integer(reply, "version"))];
    if (version <= this.version) return true;
    // A change has the latest values of its partitions, so it also continues a later version.
    if (from > this.version) return false;
    if (from === 0) this.#owners.clear();
    const [workers, changes] = [list(reply, "workers"), list(reply, "changes") ?? []];
    if (workers) {
      this.#addresses = new Map();
      for (let i = 0; i < workers.length; i += 3) {
        this.#addresses.set(workers[i], workers[i + 2] as string);
      }
    }
    for (let i = 0; i < changes.length; i += 4) {
      const [worker, token] = [changes[i + 1] as string, BigInt(changes[i + 2] as number)];
      this.#owners.set(changes[i] as number, { worker, token });
    }
    [this.version, this.parked] = [version, new Set(list(reply, "parked"))];
    return true;
  }

  /** Returns the incarnation of a reply, or undefined unless it has the form of a table. */
  static incarnationOf(reply: Reply): string | undefined {
    const hasVersions = ["from", "version"].every((name) => integer(reply, name) !== undefined);
    return hasVersions ? text(reply, "incarnation") : undefined;
  }
}
