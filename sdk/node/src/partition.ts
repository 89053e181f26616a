import { inspect } from "node:util";

import { inRange } from "./arguments.js";
import { LockLostError, withLoss } from "./errors.js";
import type { Loop } from "./loop.js";
import type { Partition, PartitionWork } from "./pool-types.js";
import type { Session } from "./session.js";
import { updateOnRead } from "./signals.js";
import { exactNow, jitter, now } from "./time.js";
import { warn } from "./warn.js";

const FIRST_PAUSE_MS = 100;
const MAX_PAUSE_MS = 10_000;
const FAILURES_TO_REPORT = 3;

/** Returns how long a call must last to count as recovered, after one that failed after `ms`. */
const recoveryTime = (ms: number) => Math.min(Math.max(2 * ms, MAX_PAUSE_MS), 120_000);

/** What a partition needs from its membership. */
export interface PartitionHost {
  readonly loop: Loop;
  readonly session: Session;
  turnToStart(): Promise<void>;
  /** Its `hasStopped` or `isFailing` has changed. */
  onPartitionChanged(): void;
}

/** One partition with one token: its function, its blocks, and when they must stop. */
export class OwnedPartition {
  /** All its work has returned, and none can begin. */
  hasStopped = false;
  #mustStop = false;
  /** The number of its blocks, plus one while its function runs or pauses. */
  #running = 0;
  #failures = 0;
  #lostBecause = "";
  #loss: LockLostError | undefined;
  /** These are made when the work first asks for them. */
  #moving: AbortController | undefined;
  #lost: AbortController | undefined;
  #endPause: (() => void) | undefined;
  readonly #view: Partition;

  constructor(
    private readonly host: PartitionHost,
    pool: string,
    readonly number: number,
    readonly token: bigint,
    work: PartitionWork | undefined,
  ) {
    const moving = () =>
      (this.#moving ?? this.#watch((this.#moving = new AbortController()))).signal;
    const lost = () => (this.#lost ?? this.#watch((this.#lost = new AbortController()))).signal;
    this.#view = Object.freeze({
      number,
      name: `${pool}/${number}`,
      token,
      check: (ms = 0) => this.#check(inRange("ms", ms, 0, Infinity)),
      get moving() {
        return moving();
      },
      get signal() {
        return lost();
      },
    });
    if (!work) return;
    this.#running++;
    void host.turnToStart().then(() => this.#run(work).finally(() => this.#onReturned()));
  }

  get isFailing(): boolean {
    return this.#failures >= FAILURES_TO_REPORT && !this.#mustStop;
  }

  /** Reports whether new work may begin. */
  isServing(): boolean {
    return !this.#mustStop && !this.#whyLost();
  }

  /** Runs a block. The caller has just checked {@link isServing}. */
  async serve<T>(work: (partition: Partition) => T | PromiseLike<T>): Promise<T> {
    this.#running++;
    try {
      const result = await work(this.#view);
      const loss = this.#whyLost();
      if (loss) throw loss;
      return result;
    } catch (error) {
      throw withLoss(error, this.#whyLost());
    } finally {
      this.#onReturned();
    }
  }

  /** Tells the work to stop, for good. With a reason, the partition is lost too. */
  stop(lostBecause = ""): void {
    if (this.hasStopped) return;
    this.#mustStop = true;
    this.#lostBecause ||= lostBecause;
    this.#endPause?.();
    if (this.#running === 0) {
      this.hasStopped = true;
      this.host.onPartitionChanged();
    }
    this.#abort();
  }

  async #run(work: PartitionWork): Promise<void> {
    const { loop } = this.host;
    for (let lastMs = 0; this.isServing();) {
      const began = now();
      const recoveryMs = this.#failures > 0 ? recoveryTime(lastMs) : undefined;
      const recovery = recoveryMs && loop.after(recoveryMs, () => this.#setFailures(0));
      try {
        await work(this.#view);
        if (this.isServing())
          warn(`the work for ${this.#subject} has returned, and is not repeated`);
        return this.#setFailures(0);
      } catch (error) {
        if (this.#isReasonToStop(error)) return;
        warn(`the work for ${this.#subject} has failed: ${inspect(error)}`);
        this.#setFailures(this.#failures + 1);
      } finally {
        if (recovery) recovery.stop();
      }
      lastMs = now() - began;
      await this.#pause(jitter(Math.min(FIRST_PAUSE_MS * 2 ** (this.#failures - 1), MAX_PAUSE_MS)));
    }
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => {
      if (this.#mustStop) return resolve();
      const timer = this.host.loop.after(ms, resolve);
      this.#endPause = () => (timer.stop(), resolve());
    });
  }

  /** Reports whether an error only says that the work has obeyed a signal or a check. */
  #isReasonToStop(error: unknown): boolean {
    if (this.isServing() || !(error instanceof Error)) return false;
    const reasons: unknown[] = [this.#loss, this.#moving?.signal.reason];
    return reasons.some((reason) => reason && (error === reason || error.cause === reason));
  }

  #setFailures(failures: number): void {
    const wasFailing = this.isFailing;
    this.#failures = failures;
    if (this.isFailing !== wasFailing) this.host.loop.run(() => this.host.onPartitionChanged());
  }

  #onReturned(): void {
    if (--this.#running === 0 && this.#mustStop) this.host.loop.run(() => this.stop());
  }

  #whyLost(time?: number): LockLostError | undefined {
    if (this.#loss) return this.#loss;
    const { session } = this.host;
    const reason = this.#lostBecause || (!this.hasStopped && session.isLost(time) && session.loss);
    if (reason) this.#loss = new LockLostError(`${this.#subject} was lost: ${reason}`);
    else if (this.hasStopped) this.#loss = new LockLostError(`${this.#subject} was handed over`);
    return this.#loss;
  }

  #check(ms: number): void {
    const time = exactNow();
    const loss = this.#whyLost(time);
    if (loss) throw loss;
    const left = Math.floor(this.host.session.deadline - time);
    if (ms > 0 && left <= ms) {
      throw new LockLostError(`${this.#subject} is safe for only ${left} ms more`);
    }
  }

  #watch(controller: AbortController): AbortController {
    updateOnRead(controller.signal, () => controller.signal.aborted || this.#abort());
    this.#abort();
    return controller;
  }

  #abort(): void {
    const loss = (this.#moving ?? this.#lost) && this.#whyLost();
    if (loss) this.#lost?.abort(loss);
    if (!loss && !this.#mustStop) return;
    this.#moving?.abort(loss ?? new DOMException(`${this.#subject} must move`, "AbortError"));
  }

  get #subject(): string {
    return `partition "${this.#view.name}"`;
  }
}
