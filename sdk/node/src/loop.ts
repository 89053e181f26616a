import timers from "node:timers";

import { SHARED_CONTEXT } from "./context.js";
import { Heap, type HeapItem } from "./heap.js";
import { exactNow, now } from "./time.js";

// The fake timers of a test replace these functions, both globally and in their module.
const { clearTimeout, setImmediate, setTimeout } = timers;

/** Timers do not count suspended time, so longer ones are split and compared with the clock. */
const TICK_MS = 500;

interface Owner {
  /** Sends what has become due. */
  flush(): void;
  recover(error: unknown): void;
  keepsProcessAlive(): boolean;
}

/** Runs the callbacks of a Locker on the event loop. All its timers share one of Node.js. */
export class Loop {
  /** The timers that are set. */
  readonly timers = new Heap<Timer>();
  #tick: NodeJS.Timeout | undefined;
  #tickAt = Infinity;
  #isFlushScheduled = false;

  constructor(private readonly owner: Owner) {}

  /** Runs a change of the state. The requests of one turn of the event loop share a write. */
  run(change: () => void): void {
    this.#guard(change);
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    setImmediate(() => {
      this.#isFlushScheduled = false;
      this.flush();
    });
  }

  /** Runs a change after the sockets have been read, so that a reply that is there is in time. */
  afterReads(change: () => void): void {
    setImmediate(() => this.run(change));
  }

  /** Runs a change after `ms`, unless the timer is stopped. */
  after(ms: number, change: () => void): Timer {
    const timer = new Timer(this, change);
    this.run(() => timer.set(now() + ms));
    return timer;
  }

  /** Sends what is due at once, instead of at the end of this turn of the event loop. */
  flush(): void {
    SHARED_CONTEXT.runInAsyncScope(this.#flush);
  }

  /** All sockets, lookups and timers of a Locker are made here, or in their callbacks. */
  readonly #flush = (): void => {
    this.#guard(() => this.owner.flush());
    const [{ first }, staysAlive] = [this.timers, this.owner.keepsProcessAlive()];
    const due =
      first || staysAlive ? Math.min(first?.heapKey ?? Infinity, now() + TICK_MS) : Infinity;
    if (due < this.#tickAt) {
      clearTimeout(this.#tick);
      this.#tickAt = due;
      this.#tick = setTimeout(() => this.#onTick(), Math.max(1, Math.ceil(due - now())));
    }
    if (staysAlive) this.#tick?.ref();
    else this.#tick?.unref();
  };

  #onTick(): void {
    [this.#tick, this.#tickAt] = [undefined, Infinity];
    const time = exactNow();
    for (let timer; (timer = this.timers.first) && timer.heapKey <= time;) {
      this.timers.delete(timer);
      this.#guard(timer.call!);
    }
    this.flush(); // now, because the work may block the event loop before an immediate runs
  }

  #guard(change: () => void): void {
    try {
      change();
    } catch (error) {
      this.owner.recover(error);
    }
  }
}

/** Calls a function at a time of {@link now}. */
export class Timer implements HeapItem {
  heapIndex = -1;
  heapKey = Infinity;

  constructor(
    private readonly loop: Loop,
    public call: (() => void) | undefined,
  ) {}

  /** Replaces the time. Infinity means never. */
  set(due: number): void {
    if (this.call && due < Infinity) this.loop.timers.set(this, due);
    else this.loop.timers.delete(this);
  }

  /** Ends the timer for good, and lets go of its function. */
  stop(): void {
    this.call = undefined;
    this.set(Infinity);
  }
}
