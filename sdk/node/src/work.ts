import { inRange } from "./arguments.js";
import type { Hold } from "./hold.js";
import { onAbort, updateOnRead } from "./signals.js";
import type { Held } from "./types.js";

/** Runs the work of a hold, and tells it of a loss. */
export class WorkContext {
  /** It is made when the work first asks for its signal, because that costs as much as a request. */
  #stop: AbortController | undefined;
  #stopListening: (() => void) | undefined;
  #hasEnded = false;

  constructor(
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
      get signal() {
        return getSignal();
      },
      check: (ms = 0) => hold.check(inRange("ms", ms, 0, Infinity)),
    };
    try {
      hold.check(0);
      this.callerSignal?.throwIfAborted();
      const result = await work(held);
      hold.check(0);
      return result;
    } catch (error) {
      const value = hold.loss();
      if (value && typeof error === "object" && error !== null && error !== value) {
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
    const reason = this.#stop && this.hold.whyNotHeld();
    if (reason) this.#stop?.abort(reason);
  }
}
