import type { Call } from "./call.js";
import type { Engine } from "./engine.js";
import { Heap, type HeapItem } from "./heap.js";
import type { Timer } from "./loop.js";
import { release } from "./release.js";
import { type Owner, Session } from "./session.js";
import { now } from "./time.js";

/** A spare lasts this long, and is opened only for holds that follow each other within it. */
const SPARE_MS = 1000;

/** The spares of all Lockers share one listener, because Node.js warns if it has more than ten. */
const inProcess = new Set<Spare>();
let isListening = false;

/**
 * The sessions that a busy Locker opens ahead of its holds. The open shares its commit with the
 * close of the hold before, so a caller waits only for its acquire.
 */
export class Spares {
  /** The keys are TTLs, and the newest spare comes first. */
  readonly #byTtl = new Map<number, Heap<Spare>>();
  #lastEnd = { ttlMs: 0, time: 0 };

  constructor(private readonly engine: Engine) {}

  /** Reports whether a hold that begins now closely follows a block with the same TTL. */
  followsBlock(ttlMs: number): boolean {
    return this.#lastEnd.ttlMs === ttlMs && now() < this.#lastEnd.time + SPARE_MS;
  }

  /** Returns the newest spare, which may still be opening. The caller must become its owner. */
  take(ttlMs: number): Session | undefined {
    const spare = this.#byTtl.get(ttlMs)?.first;
    // Its timer is late after a pause of the process.
    return spare && now() < spare.closesAt ? spare.take() : undefined;
  }

  /** Takes the end of a block that was not lost, in the same step as its close. */
  onBlockEnded(ttlMs: number, opensSpare: boolean): void {
    if (this.engine.isClosed) return;
    this.#lastEnd = { ttlMs, time: now() };
    if (!opensSpare) return;
    const spares = this.#byTtl.get(ttlMs) ?? new Heap<Spare>();
    const spare = new Spare(this.engine, ttlMs, () => {
      spares.delete(spare);
      if (spares.size === 0) this.#byTtl.delete(ttlMs);
    });
    spares.set(spare, -spare.closesAt);
    this.#byTtl.set(ttlMs, spares);
  }
}

/** Owns a session until an acquire takes it. It keeps no process alive. */
class Spare implements Call, Owner, HeapItem {
  heapIndex = -1;
  heapKey = 0;
  readonly closesAt = now() + SPARE_MS;
  readonly #session: Session;
  readonly #timer: Timer;

  constructor(
    private readonly engine: Engine,
    ttlMs: number,
    private readonly onEnded: () => void,
  ) {
    this.#session = new Session(engine, this, ttlMs);
    this.#timer = engine.loop.after(SPARE_MS, () => this.close());
    engine.add(this);
    inProcess.add(this);
    if (!isListening) process.on("beforeExit", () => inProcess.forEach((spare) => spare.close()));
    isListening = true;
  }

  take(): Session {
    this.#timer.stop();
    this.engine.remove(this);
    inProcess.delete(this);
    this.onEnded();
    return this.#session;
  }

  close(): void {
    this.engine.loop.run(() => release(this.engine, this.take()));
  }

  onOpenRefused(): void {
    this.take();
  }

  onLost(): void {
    this.close();
  }

  onLockerClosed(): void {
    this.close();
  }
}
