import type { Loop, Timer } from "./loop.js";
import { warn } from "./warn.js";

const INTERVAL_MS = 2000;
const TIMEOUT_MS = 5000;
const MAX_REASON_BYTES = 256;

/** Calls the health check of a worker, never twice at once. */
export class Health {
  /** Why the worker is unhealthy, "" if it is healthy, and undefined before the first result. */
  problem: string | undefined;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(
    private readonly loop: Loop,
    private readonly subject: string,
    private readonly check: (() => unknown) | undefined,
    private readonly onChange: () => void,
  ) {
    if (check) this.#timer = loop.after(0, () => void this.#run());
    else this.problem = "";
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.stop();
  }

  async #run(): Promise<void> {
    let isLate = false;
    const timeout = (this.#timer = this.loop.after(TIMEOUT_MS, () => {
      isLate = true;
      this.#set(`the check has given no result for ${TIMEOUT_MS} ms`);
    }));
    let problem = "";
    try {
      const result = await Promise.resolve().then(() => this.check?.call(undefined));
      if (result !== undefined && !result) problem = "the check has returned false";
    } catch (error) {
      problem = String(error) || "the check has failed";
    }
    timeout.stop();
    if (this.#isStopped) return;
    // Otherwise a check that is always slow would make the worker healthy and unhealthy in turn.
    if (!isLate) this.loop.run(() => this.#set(problem));
    this.#timer = this.loop.after(INTERVAL_MS, () => void this.#run());
  }

  /** Another reason for the same state is no change, because each report is a write. */
  #set(problem: string): void {
    if (this.problem !== undefined && !this.problem === !problem) return;
    if (problem) warn(`${this.subject} is unhealthy: ${problem}`);
    const { read } = new TextEncoder().encodeInto(problem, new Uint8Array(MAX_REASON_BYTES));
    this.problem = problem.slice(0, read);
    this.onChange();
  }
}
