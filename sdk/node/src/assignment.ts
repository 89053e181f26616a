import type { Engine } from "./engine.js";
import { Timer } from "./loop.js";
import { OwnedPartition, type PartitionHost, type PartitionUser } from "./partition.js";
import { list } from "./replies.js";
import type { Reply } from "./resp.js";
import type { Session } from "./session.js";
import { now } from "./time.js";
import { warn } from "./warn.js";

/** Starting thousands of functions in one turn of the event loop would delay the renewals. */
const STARTS_PER_TURN = 128;
/** Quick work has been handed over at the cluster's pace by then. */
const MOVE_ALL_MS = 2000;
const SLOW_MOVE_MS = 10_000;
const MAX_LOGGED_PARTITIONS = 20;

/** The partitions of one membership, which is a worker's time in its pool with one session. */
export class Assignment implements PartitionHost {
  /** A partition stays until its work has stopped, and the cluster no longer lists its token. */
  readonly partitions = new Map<number, OwnedPartition>();
  /** The partitions whose work has not stopped. */
  readonly #running = new Set<OwnedPartition>();
  /** When each was told to move, in that order, until it has stopped or has been logged. */
  readonly #toldAt = new Map<OwnedPartition, number>();
  readonly #slowMove: Timer;
  #moveAll: Timer | undefined;
  #movesAll = false;
  #starts = 0;
  #turn = Promise.resolve();

  /** `onChange` is called when a partition has stopped, or begins or ceases to fail. */
  constructor(
    readonly engine: Engine,
    readonly worker: PartitionUser,
    readonly session: Session,
    private readonly onChange: () => void,
  ) {
    this.#slowMove = new Timer(engine.loop, () => this.#logSlowMove());
  }

  get hasWork(): boolean {
    return this.#running.size > 0;
  }

  /** Starts and stops work as a reply to POOL.SYNC says. */
  apply(reply: Reply): void {
    const [pairs, draining] = [list(reply, "owned") ?? [], new Set(list(reply, "draining"))];
    const owned = new Map<number, bigint>();
    for (let i = 0; i < pairs.length; i += 2) {
      owned.set(pairs[i] as number, BigInt(pairs[i + 1] as number));
    }
    let lost = 0;
    for (const [number, partition] of this.partitions) {
      if (owned.get(number) === partition.token) continue;
      if (partition.isServing()) lost++;
      partition.stop("the cluster has taken it away");
      if (partition.hasStopped) this.partitions.delete(number);
    }
    if (lost > 0) warn(`the cluster has taken ${lost} partitions from ${this.worker.subject}`);
    // A further token of a partition waits until the work with the former one has stopped.
    for (const [number, token] of owned) {
      let partition = this.partitions.get(number);
      if (!partition) {
        this.partitions.set(number, (partition = new OwnedPartition(this, number, token)));
        this.#running.add(partition);
      }
      if (draining.has(number) || this.#movesAll) this.#move(partition);
    }
  }

  /** The cluster drains in rounds, each as long as a step, which is too slow for a shutdown. */
  moveAllSoon(): void {
    this.#moveAll ??= this.engine.loop.after(MOVE_ALL_MS, () => this.moveAll());
  }

  moveAll(): void {
    this.#movesAll = true;
    for (const partition of this.#running) this.#move(partition);
  }

  loseAll(reason: string): void {
    this.#moveAll?.stop();
    this.#slowMove.stop();
    for (const partition of this.#running) partition.stop(reason);
  }

  /** Returns the words FAILING and RELEASED of a report. */
  report(): (string | number)[] {
    const released: (string | number)[] = [];
    let failing = 0;
    for (const partition of this.partitions.values()) {
      if (partition.hasStopped) released.push(partition.number, String(partition.token));
      if (partition.isFailing) failing++;
    }
    return [
      ...(failing > 0 ? ["FAILING", failing] : []),
      ...(released.length > 0 ? ["RELEASED", released.length / 2, ...released] : []),
    ];
  }

  turnToStart(): Promise<void> {
    if (this.#starts++ % STARTS_PER_TURN === 0) {
      const { loop } = this.engine;
      this.#turn = this.#turn.then(() => new Promise((resolve) => loop.afterReads(resolve)));
    }
    return this.#turn;
  }

  onPartitionChanged(partition: OwnedPartition): void {
    if (partition.hasStopped) {
      this.#running.delete(partition);
      this.#toldAt.delete(partition);
    }
    this.onChange();
  }

  #move(partition: OwnedPartition): void {
    if (partition.mustStop) return;
    if (this.#toldAt.size === 0) this.#slowMove.set(now() + SLOW_MOVE_MS);
    this.#toldAt.set(partition, now());
    partition.stop();
  }

  #logSlowMove(): void {
    const [since = Infinity] = this.#toldAt.values();
    if (now() < since + SLOW_MOVE_MS) return this.#slowMove.set(since + SLOW_MOVE_MS);
    this.#toldAt.clear();
    const awaited = [...this.#running].filter((one) => one.mustStop).map((one) => one.number);
    const named = awaited.sort((a, b) => a - b).splice(0, MAX_LOGGED_PARTITIONS);
    const more = awaited.length > 0 ? ` and ${awaited.length} more` : "";
    warn(
      `${this.worker.subject} has waited ${SLOW_MOVE_MS} ms for the work of partitions that ` +
        `must move: ${named.join(", ")}${more}`,
    );
  }
}
