import timers from "node:timers";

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

type Entry = [due: number, timer: Timer];

/** Runs the callbacks of a Locker on the event loop. All its timers share one of Node.js. */
export class Loop {
  /** A binary heap. */
  #timers: Entry[] = [];
  #compactAt = 0;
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
      this.#flush();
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

  addTimer(timer: Timer): void {
    // Most timers are stopped long before they are due. A sorted array is a heap.
    if (this.#timers.length >= this.#compactAt) {
      this.#timers = this.#timers.filter(([, each]) => each.call).sort(([a], [b]) => a - b);
      this.#compactAt = 2 * this.#timers.length + 128;
    }
    const heap = this.#timers;
    let i = heap.length;
    for (let parent; i > 0 && (parent = heap[(i - 1) >> 1]!)[0] > timer.due; i = (i - 1) >> 1) {
      heap[i] = parent;
    }
    heap[i] = [timer.due, timer];
  }

  #popTimer(): Timer | undefined {
    const heap = this.#timers;
    const [[queuedFor, timer], last] = [heap[0]!, heap.pop()!];
    let i = 0;
    for (let child; (child = 2 * i + 1) < heap.length; i = child) {
      if (child + 1 < heap.length && heap[child + 1]![0] < heap[child]![0]) child++;
      if (heap[child]![0] >= last[0]) break;
      heap[i] = heap[child]!;
    }
    if (heap.length > 0) heap[i] = last;
    if (queuedFor !== timer.queuedFor) return undefined; // an earlier entry has replaced this one
    timer.queuedFor = Infinity;
    return timer;
  }

  #onTick(): void {
    [this.#tick, this.#tickAt] = [undefined, Infinity];
    const time = exactNow();
    while (this.#timers[0] && this.#timers[0][0] <= time) {
      const timer = this.#popTimer();
      if (timer && timer.due > time) {
        timer.set(timer.due);
      } else if (timer?.call) {
        timer.due = Infinity;
        this.#guard(timer.call);
      }
    }
    this.#flush(); // now, because the work may block the event loop before an immediate runs
  }

  #flush(): void {
    this.#guard(() => this.owner.flush());
    while (this.#timers[0]?.[1].due === Infinity) this.#popTimer();
    const due = this.#timers[0] ? Math.min(this.#timers[0][0], now() + TICK_MS) : Infinity;
    if (due < this.#tickAt) {
      clearTimeout(this.#tick);
      this.#tickAt = due;
      this.#tick = setTimeout(() => this.#onTick(), Math.max(1, Math.ceil(due - now())));
    }
    if (this.owner.keepsProcessAlive()) this.#tick?.ref();
    else this.#tick?.unref();
  }

  #guard(change: () => void): void {
    try {
      change();
    } catch (error) {
      this.owner.recover(error);
    }
  }
}

/** Calls a function at a time of {@link now}. Setting a later time is cheap. */
export class Timer {
  due = Infinity;
  queuedFor = Infinity;

  constructor(
    private readonly loop: Loop,
    public call: (() => void) | undefined,
  ) {}

  /** Replaces the time. Infinity means never. */
  set(due: number): void {
    this.due = due;
    if (due < this.queuedFor) {
      this.queuedFor = due;
      this.loop.addTimer(this);
    }
  }

  /** Ends the timer for good, and lets go of its function. */
  stop(): void {
    [this.due, this.call] = [Infinity, undefined];
  }
}
