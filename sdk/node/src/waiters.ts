import type { Call } from "./call.js";
import type { Engine } from "./engine.js";

/** Callers that wait for one event, each for a limited time. They keep the process alive. */
export class Waiters {
  readonly #ends = new Set<(isWoken: boolean) => void>();

  constructor(private readonly engine: Engine) {}

  /** Resolves to true at the next {@link wake}, or to false after `ms`. */
  wait(ms: number): Promise<boolean> {
    const { engine } = this;
    return new Promise((resolve) => {
      const call: Call = { keepsProcessAlive: true };
      const end = (isWoken: boolean) => {
        timer.stop();
        this.#ends.delete(end);
        engine.remove(call);
        resolve(isWoken);
      };
      const timer = engine.loop.after(ms, () => end(false));
      engine.add(call);
      this.#ends.add(end);
    });
  }

  wake(): void {
    if (this.#ends.size > 0) this.engine.loop.run(() => this.#ends.forEach((end) => end(true)));
  }
}
