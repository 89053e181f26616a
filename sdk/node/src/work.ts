import { inRange } from "./arguments.js";
import type { Claim } from "./claims.js";
import type { Engine } from "./engine.js";
import { Hold, State } from "./hold.js";
import type { Loop } from "./loop.js";
import { onAbort, updateOnRead } from "./signals.js";
import type { Held } from "./types.js";

/** Acquires a claim, calls `block`, and releases the claim when the block has settled. */
export async function withHold<T>(
  engine: Engine,
  claim: Claim,
  block: (context: WorkContext) => Promise<T> | T,
): Promise<T> {
  const { signal } = claim;
  signal?.throwIfAborted();
  const { loop } = engine;
  const hold = new Hold(engine, claim);
  const stopListening = onAbort(signal, (reason) => loop.run(() => hold.cancel(reason)));
  await new Promise<void>((resolve) => {
    hold.wake = resolve;
    loop.run(() => hold.start());
  });
  stopListening();
  if (hold.state !== State.Entered) throw hold.error;
  const context = new WorkContext(loop, hold, signal);
  try {
    return await block(context);
  } finally {
    await new Promise<void>((resolve) => {
      loop.run(() => hold.close());
      hold.wake = resolve;
      context.end();
    });
  }
}

/** Runs the work of a hold, and tells it of a loss. */
export class WorkContext {
  /** It is made when the work first asks for its signal, because that costs as much as a request. */
  #stop: AbortController | undefined;
  #stopListening: (() => void) | undefined;
  #hasEnded = false;
  #isDone = false;
  /** Each ends one call of waitLost. */
  #watchers: Set<() => void> | undefined;

  constructor(
    private readonly loop: Loop,
    private readonly hold: Hold,
    private readonly callerSignal: AbortSignal | undefined,
  ) {
    hold.wake = () => this.#update();
  }

  async run<T>(work: (held: Held) => T | PromiseLike<T>): Promise<T> {
    const { hold } = this;
    const getSignal = () => this.#signal();
    const held: Held = {
      token: hold.token,
      names: hold.claim.names,
      get signal() {
        return getSignal();
      },
      check: (ms = 0) => hold.check(inRange("ms", ms, 0, Infinity)),
      done: () => void (this.#isDone = true),
      waitLost: (timeoutMs = Infinity) => this.#waitLost(timeoutMs),
    };
    try {
      hold.check(0);
      this.callerSignal?.throwIfAborted();
      const result = await work(held);
      const loss = hold.loss();
      if (loss && !this.#isDone) throw loss;
      return result;
    } catch (error) {
      const value = hold.loss();
      if (
        value &&
        !this.#isDone &&
        typeof error === "object" &&
        error !== null &&
        error !== value
      ) {
        const property = { value, enumerable: true, configurable: true, writable: true };
        Reflect.defineProperty(error, "lockLost", property);
      }
      throw error;
    }
  }

  /** Aborts the signal. The hold must have begun to close. */
  end(): void {
    this.#hasEnded = true;
    this.#stopListening?.();
    this.#update();
  }

  async #waitLost(timeoutMs: number): Promise<boolean> {
    inRange("timeoutMs", timeoutMs, 0, Infinity);
    if (this.hold.whyNotHeld()) return true;
    const watchers = (this.#watchers ??= new Set());
    return new Promise((resolve) => {
      const finish = () => {
        timer.stop();
        watchers.delete(finish);
        resolve(this.hold.whyNotHeld() !== undefined);
      };
      const timer = this.loop.after(timeoutMs, finish);
      watchers.add(finish);
    });
  }

  #signal(): AbortSignal {
    if (this.#stop) return this.#stop.signal;
    const stop = (this.#stop = new AbortController());
    this.#update();
    if (!this.#hasEnded) {
      this.#stopListening = onAbort(this.callerSignal, (reason) => stop.abort(reason));
      updateOnRead(stop.signal, () => {
        this.#update();
        // The caller's signal may be that of an outer hold, which is updated when it is read.
        return this.callerSignal?.aborted;
      });
    }
    return stop.signal;
  }

  #update(): void {
    const reason = (this.#stop ?? this.#watchers) && this.hold.whyNotHeld();
    if (!reason) return;
    if (this.#hasEnded || !this.#isDone) this.#stop?.abort(reason);
    this.#watchers?.forEach((finish) => finish());
  }
}
