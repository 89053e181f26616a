import { Acquire } from "./acquire.js";
import { inRange } from "./arguments.js";
import type { Block } from "./block.js";
import type { Claim } from "./claims.js";
import { currentContext } from "./context.js";
import type { Engine } from "./engine.js";
import { withLoss } from "./errors.js";
import type { Loop } from "./loop.js";
import { onAbort, updateOnRead } from "./signals.js";
import type { Spares } from "./spares.js";
import type { Held } from "./types.js";

/** Acquires a claim, calls `body`, and releases the claim when the body has settled. */
export async function withHold<T>(
  engine: Engine,
  spares: Spares,
  claim: Claim,
  body: (context: WorkContext) => Promise<T> | T,
): Promise<T> {
  const { signal, ttlMs } = claim;
  signal?.throwIfAborted();
  if (engine.events) claim.context = currentContext();
  const { loop } = engine;
  const granted = Promise.withResolvers<Block>();
  const acquire = new Acquire(engine, claim, granted);
  const spare = spares.take(ttlMs);
  const isFrequent = spare !== undefined || spares.followsBlock(ttlMs);
  loop.run(() => acquire.start(spare));
  const stopListening = onAbort(signal, (reason) => loop.run(() => acquire.cancel(reason)));
  let block: Block;
  try {
    block = await granted.promise;
  } finally {
    stopListening();
  }
  const context = new WorkContext(loop, block, signal);
  let hasSucceeded = false;
  try {
    const result = await body(context);
    hasSucceeded = true;
    return result;
  } finally {
    await new Promise<void>((resolve) => {
      loop.run(() => {
        block.close(hasSucceeded, resolve);
        if (!block.loss()) spares.onBlockEnded(ttlMs, isFrequent);
      });
      context.end();
    });
  }
}

/** Runs the work of a block, and tells it of a loss. */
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
    private readonly block: Block,
    private readonly callerSignal: AbortSignal | undefined,
  ) {
    block.onLoss = () => this.#update();
  }

  async run<T>(work: (held: Held) => T | PromiseLike<T>): Promise<T> {
    const { block } = this;
    const getSignal = () => this.#signal();
    const held: Held = {
      token: block.token,
      names: block.claim.names,
      get signal() {
        return getSignal();
      },
      check: (ms = 0) => block.check(inRange("ms", ms, 0, Infinity)),
      done: () => {
        this.#isDone = true;
        block.markEarly();
      },
      waitLost: (timeoutMs = Infinity) => this.#waitLost(timeoutMs),
    };
    try {
      block.check(0);
      this.callerSignal?.throwIfAborted();
      const result = await work(held);
      const loss = block.loss();
      if (loss && !this.#isDone) throw loss;
      return result;
    } catch (error) {
      throw withLoss(error, this.#isDone ? undefined : block.loss());
    }
  }

  /** Aborts the signal. The block must have begun to close. */
  end(): void {
    this.#hasEnded = true;
    this.#stopListening?.();
    this.#update();
  }

  async #waitLost(timeoutMs: number): Promise<boolean> {
    inRange("timeoutMs", timeoutMs, 0, Infinity);
    if (this.block.whyNotHeld()) return true;
    const watchers = (this.#watchers ??= new Set());
    return new Promise((resolve) => {
      const finish = () => {
        timer.stop();
        watchers.delete(finish);
        resolve(this.block.whyNotHeld() !== undefined);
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
    const reason = (this.#stop ?? this.#watchers) && this.block.whyNotHeld();
    if (!reason) return;
    if (this.#hasEnded || !this.#isDone) this.#stop?.abort(reason);
    this.#watchers?.forEach((finish) => finish());
  }
}
