import { Acquire, type Caller } from "./acquire.js";
import type { Block } from "./block.js";
import type { Call } from "./call.js";
import type { Claim } from "./claims.js";
import type { Engine } from "./engine.js";
import { LockBusyError, UnavailableError } from "./errors.js";
import { now, pauseAfter } from "./time.js";
import { warn } from "./warn.js";

/**
 * Sets the mark of a finished tick, and keeps trying for one TTL. It does not fail, because an
 * error would make the caller repeat finished work.
 */
export class Marker implements Call, Caller {
  readonly keepsProcessAlive = true;
  readonly #giveUpAt: number;
  #failures = 0;

  constructor(
    private readonly engine: Engine,
    private readonly mark: Claim,
    private readonly onEnded: () => void,
  ) {
    this.#giveUpAt = now() + mark.ttlMs;
  }

  start(): void {
    this.engine.add(this);
    this.#acquire();
  }

  resolve(block: Block): void {
    block.close(() => this.#end());
  }

  reject(error: unknown): void {
    if (error instanceof UnavailableError && now() < this.#giveUpAt) {
      this.engine.loop.after(pauseAfter(++this.#failures), () => this.#acquire());
      return;
    }
    // A mark that is busy exists already.
    if (!(error instanceof LockBusyError)) {
      warn(`a finished job has no mark, and may run again: ${String(error)}`);
    }
    this.#end();
  }

  #acquire(): void {
    new Acquire(this.engine, this.mark, this).start();
  }

  #end(): void {
    this.engine.remove(this);
    this.onEnded();
  }
}
