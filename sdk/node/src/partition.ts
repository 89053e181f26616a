import { inspect } from "node:util";

import { inRange } from "./arguments.js";
import { callInWorker, type Context, runAs } from "./context.js";
import type { Engine } from "./engine.js";
import { LockLostError, withLoss } from "./errors.js";
import type { Partition, PartitionWork } from "./pool-types.js";
import type { Session } from "./session.js";
import { updateOnRead } from "./signals.js";
import { exactNow, jitter, now } from "./time.js";
import { Waiters } from "./waiters.js";
import { warn } from "./warn.js";

const FIRST_PAUSE_MS = 100;
const MAX_PAUSE_MS = 10_000;
const FAILURES_TO_REPORT = 3;

/** Returns how long a call must last to count as recovered, after one that failed after `ms`. */
const recoveryTime = (ms: number) => Math.min(Math.max(2 * ms, MAX_PAUSE_MS), 120_000);

/** The functions of `Pool.run`. */
export interface PartitionFunctions {
  load: PartitionWork | undefined;
  work: PartitionWork | undefined;
  save: PartitionWork | undefined;
}

/** What a partition needs from its worker. */
export interface PartitionUser {
  readonly subject: string;
  readonly isLeaving: boolean;
  readonly settings: PartitionFunctions & { pool: string };
  /** That of the call of `run`. */
  readonly context: Context;
}

/** What a partition needs from its assignment. */
export interface PartitionHost {
  readonly engine: Engine;
  readonly worker: PartitionUser;
  readonly session: Session;
  turnToStart(): Promise<void>;
  /** Its `hasStopped` or `isFailing` has changed. */
  onPartitionChanged(partition: OwnedPartition): void;
}

/** One partition with one token: `load`, then its function and its blocks, and then `save`. */
export class OwnedPartition {
  /** No function or block may begin. */
  mustStop = false;
  /** All its work has returned, and none can begin. */
  hasStopped = false;
  /** `load` has succeeded, or there is none. */
  isLoaded: boolean;
  #state: unknown;
  /** It is cleared when it is called. */
  #save: PartitionWork | undefined;
  #loading: Waiters | undefined;
  /** The number of its blocks, plus one while a function of `run` runs or pauses. */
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
    readonly number: number,
    readonly token: bigint,
  ) {
    const { pool, load, work, save } = host.worker.settings;
    [this.isLoaded, this.#save] = [!load, save];
    const state = () => this.#state;
    const moving = () =>
      (this.#moving ?? this.#watch((this.#moving = new AbortController()))).signal;
    const lost = () => (this.#lost ?? this.#watch((this.#lost = new AbortController()))).signal;
    this.#view = Object.freeze({
      number,
      name: `${pool}/${number}`,
      token,
      check: (ms = 0) => this.#check(inRange("ms", ms, 0, Infinity)),
      get state() {
        return state();
      },
      get moving() {
        return moving();
      },
      get signal() {
        return lost();
      },
    });
    if (load || work) this.#start(() => this.#loadAndWork(load, work));
  }

  get isFailing(): boolean {
    return this.#failures >= FAILURES_TO_REPORT && !this.mustStop;
  }

  /** Reports whether new work may begin. */
  isServing(): boolean {
    return !this.mustStop && !this.#whyLost();
  }

  /** Resolves when `load` has succeeded or the partition must stop, or after `ms`. */
  async waitForLoad(ms: number): Promise<void> {
    await (this.#loading ??= new Waiters(this.host.engine)).wait(ms);
  }

  /** Runs a block. The caller has just checked {@link isServing} and {@link isLoaded}. */
  async serve<T>(work: (partition: Partition) => T | PromiseLike<T>): Promise<T> {
    this.#running++;
    const call = { worker: this.host.worker, isRunning: true };
    try {
      const result = await runAs(call, () => work(this.#view));
      const loss = this.#whyLost();
      if (loss) throw loss;
      return result;
    } catch (error) {
      throw withLoss(error, this.#whyLost());
    } finally {
      call.isRunning = false;
      this.#onReturned();
    }
  }

  /** Tells the work to stop, for good. With a reason, the partition is lost too. */
  stop(lostBecause = ""): void {
    if (this.hasStopped) return;
    this.mustStop = true;
    this.#lostBecause ||= lostBecause;
    this.#endPause?.();
    this.#loading?.wake();
    if (this.#running === 0) this.#startSave();
    if (this.#running === 0) {
      this.hasStopped = true;
      this.host.onPartitionChanged(this);
    }
    this.#abort();
  }

  #start(body: () => Promise<void>): void {
    this.#running++;
    void this.host.turnToStart().then(() => body().finally(() => this.#onReturned()));
  }

  async #loadAndWork(load?: PartitionWork, work?: PartitionWork): Promise<void> {
    if (load) {
      await this.#repeat("load", load, (state) => {
        [this.#state, this.isLoaded] = [state, true];
        this.#loading?.wake();
      });
    }
    if (!work) return;
    // If load has not succeeded, the partition has stopped serving.
    await this.#repeat("the work", work, () => {
      if (!this.isServing() || this.host.worker.isLeaving) return;
      warn(`the work for ${this.#subject} has returned, and is not repeated`);
    });
  }

  #startSave(): void {
    const save = this.#save;
    if (!save || !this.isLoaded || this.#whyLost()) return;
    this.#save = undefined;
    this.#start(async () => {
      try {
        if (!this.#whyLost()) await callInWorker(this.host.worker, () => save(this.#view));
      } catch (error) {
        warn(`save for ${this.#subject} has failed: ${inspect(error)}`);
      }
    });
  }

  /** Calls a function until it succeeds, or the partition must stop. */
  async #repeat(name: string, body: PartitionWork, then: (result: unknown) => void): Promise<void> {
    const { engine, worker } = this.host;
    for (let lastMs = 0; this.isServing();) {
      const began = now();
      const recoveryMs = this.#failures > 0 ? recoveryTime(lastMs) : undefined;
      const recovery = recoveryMs && engine.loop.after(recoveryMs, () => this.#setFailures(0));
      try {
        then(await callInWorker(worker, () => body(this.#view)));
        return this.#setFailures(0);
      } catch (error) {
        if (this.#isReasonToStop(error)) return;
        warn(`${name} for ${this.#subject} has failed: ${inspect(error)}`);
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
      if (this.mustStop) return resolve();
      const timer = this.host.engine.loop.after(ms, resolve);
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
    if (this.isFailing !== wasFailing)
      this.host.engine.loop.run(() => this.host.onPartitionChanged(this));
  }

  #onReturned(): void {
    if (--this.#running === 0 && this.mustStop) this.host.engine.loop.run(() => this.stop());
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
    if (!loss && !this.mustStop) return;
    this.#moving?.abort(loss ?? new DOMException(`${this.#subject} must move`, "AbortError"));
  }

  get #subject(): string {
    return `partition "${this.#view.name}"`;
  }
}
