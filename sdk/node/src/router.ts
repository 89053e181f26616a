import type { Call } from "./call.js";
import type { Engine } from "./engine.js";
import { type CoorddError, UnavailableError } from "./errors.js";
import { Timer } from "./loop.js";
import type { Subscriber } from "./pipeline.js";
import { asError, closedError, isNodeError, LIMIT_CODES, otherCount, refusal } from "./replies.js";
import type { Command, Push, Reply, ReplyError } from "./resp.js";
import { Table } from "./table.js";
import { now, pauseAfter } from "./time.js";
import { warn } from "./warn.js";

/** After this much silence the router asks for changes, which finds a node that has stopped. */
const SILENCE_MS = 2000;

/** A call of `owner` that the table cannot answer yet. */
interface Waiter extends Call {
  isSatisfied(table: Table): boolean;
  end(error?: CoorddError): void;
}

/** Keeps a pool's table up to date, until it fails or its Locker is closed. */
export class Router implements Call, Subscriber {
  readonly queue = "pools";
  table: Table | undefined;
  /** Why and when it has stopped. */
  failure: { error: CoorddError; time: number } | undefined;
  #isWatching = false;
  /** The table is that of a former cluster, whose versions mean nothing to the present one. */
  #isForeign = false;
  #refusals = 0;
  #problem = "";
  readonly #waiters = new Set<Waiter>();
  readonly #timer: Timer;

  constructor(
    private readonly engine: Engine,
    private readonly name: string,
    private readonly partitions: number,
  ) {
    this.#timer = new Timer(engine.loop, () => this.repeat());
    engine.add(this);
    engine.opens.follow(`pool ${name}`, this);
    engine.opens.submit(this);
  }

  /** Asks for changes, and resolves to the table once it is satisfying, or after `waitMs`. */
  wait(isSatisfied: (table: Table) => boolean, waitMs: number): Promise<Table> {
    const { engine } = this;
    return new Promise((resolve, reject) => {
      const end = (error?: CoorddError) => {
        if (!this.#waiters.delete(waiter)) return;
        timer.stop();
        engine.remove(waiter);
        if (this.table && !error) return resolve(this.table);
        const problem = engine.opens.problem || this.#problem || "no reply in time";
        reject(error ?? new UnavailableError(`cannot ${this.#action}: ${problem}`));
      };
      const waiter: Waiter = { keepsProcessAlive: true, isSatisfied, end };
      const timer = engine.loop.after(waitMs, () => engine.loop.afterReads(end));
      this.#waiters.add(waiter);
      engine.add(waiter);
      // Without a table or a refusal, the first request is still on its way.
      if (this.table ? this.#refusals === 0 : this.#refusals > 0) this.repeat();
    });
  }

  command(): Command {
    const table = this.#isForeign ? undefined : this.table;
    const since = table ? ["SINCE", table.version, "INCARNATION", table.incarnation] : [];
    return [this.#isWatching ? "POOL.TABLE" : "POOL.WATCH", this.name, ...since];
  }

  handle(_: Command, reply: Reply): boolean {
    if (this.failure) return true;
    if (isNodeError(reply)) return false;
    if (Table.incarnationOf(reply) === undefined) {
      this.#onRefused(asError(reply));
    } else {
      [this.#isWatching, this.#refusals, this.#problem] = [true, 0, ""];
      this.#take(reply);
    }
    return true;
  }

  repeat(): void {
    if (!this.failure) this.engine.opens.submit(this);
  }

  onPush({ items: [, , table = null] }: Push): void {
    // A push without a table ends the watch, because the pool was deleted.
    if (Table.incarnationOf(table) === undefined) this.resubscribe();
    else this.#take(table);
  }

  resubscribe(): void {
    this.#isWatching = false;
    this.repeat();
  }

  /** A table keeps answering whatever becomes of the connection. */
  fail(error: CoorddError): void {
    if (!this.table) this.#stop(error);
  }

  onLockerClosed(): void {
    this.#stop(closedError());
  }

  onClusterChanged(): void {
    this.#isForeign = true;
  }

  get #action(): string {
    return `read the table of pool "${this.name}"`;
  }

  #take(reply: Reply): void {
    const mismatch = otherCount(this.name, this.partitions, reply);
    if (mismatch) return this.#stop(mismatch);
    const incarnation = Table.incarnationOf(reply)!;
    const isKnown = this.table?.incarnation === incarnation && !this.#isForeign;
    const table = isKnown ? this.table! : new Table(incarnation);
    if (!table.update(reply)) return this.repeat();
    [this.table, this.#isForeign] = [table, false];
    this.#timer.set(now() + SILENCE_MS);
    for (const waiter of this.#waiters) if (waiter.isSatisfied(table)) waiter.end();
  }

  #onRefused(error: ReplyError): void {
    // A router may start before the first worker has created the pool.
    if (error.code === "NOPOOL") [this.table, this.#isWatching] = [undefined, false];
    else if (!LIMIT_CODES.includes(error.code)) {
      const failure = refusal(this.#action, error);
      if (!this.table) return this.#stop(failure);
      if (this.#problem !== error.text) warn(`${failure.message}; its routes may be old`);
    }
    this.#problem = error.text;
    if (!this.table && error.code !== "NOPOOL") for (const waiter of this.#waiters) waiter.end();
    this.#timer.set(now() + pauseAfter(++this.#refusals));
  }

  #stop(error: CoorddError): void {
    [this.table, this.failure] = [undefined, { error, time: now() }];
    this.#timer.stop();
    this.engine.opens.unfollow(`pool ${this.name}`);
    this.engine.opens.withdraw(this);
    this.engine.remove(this);
    for (const waiter of this.#waiters) waiter.end(error);
  }
}
