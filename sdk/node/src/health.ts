import { inspect } from "node:util";

import type { Loop, Timer } from "./loop.js";
import { now } from "./time.js";
import { warn } from "./warn.js";

const INTERVAL_MS = 2000;
const TIMEOUT_MS = 5000;
/** A promise cannot be cancelled, and each abandoned call may occupy a connection. */
const MAX_ABANDONED = 3;
/** Each report is a write, and a reason may differ in every call. */
const NEW_REASON_MS = 10_000;
const MAX_REASON_BYTES = 256;
const TIMED_OUT = `the check has given no result for ${TIMEOUT_MS} ms`;

/** Calls the health check of a worker. */
export class Health {
  /** Why the worker is unhealthy, "" if it is healthy, and undefined before the first result. */
  problem: string | undefined;
  #changedAt = 0;
  /** The calls that have timed out, and are still running. */
  #abandoned = 0;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(
    private readonly loop: Loop,
    private readonly subject: string,
    check: (() => Promise<unknown>) | undefined,
    private readonly onChange: () => void,
  ) {
    if (check) this.#timer = loop.after(0, () => this.#call(check));
    else this.problem = "";
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.stop();
  }

  #call(check: () => Promise<unknown>): void {
    const finish = (problem: string) => {
      this.#timer?.stop();
      this.#timer = this.loop.after(INTERVAL_MS, () => this.#call(check));
      this.#set(problem);
    };
    if (this.#abandoned >= MAX_ABANDONED) return finish(TIMED_OUT);
    let isAbandoned = false;
    this.#timer = this.loop.after(TIMEOUT_MS, () => {
      isAbandoned = true;
      this.#abandoned++;
      finish(TIMED_OUT);
    });
    void problemOf(check).then((problem) => {
      // If late results counted, an always slow check would be healthy and unhealthy in turn.
      if (isAbandoned) this.#abandoned--;
      else if (!this.#isStopped) this.loop.run(() => finish(problem));
    });
  }

  #set(problem: string): void {
    const { read } = new TextEncoder().encodeInto(problem, new Uint8Array(MAX_REASON_BYTES));
    const reason = problem.slice(0, read);
    if (reason === this.problem) return;
    if (reason && this.problem && now() < this.#changedAt + NEW_REASON_MS) return;
    if (reason) warn(`${this.subject} is unhealthy: ${problem}`);
    [this.problem, this.#changedAt] = [reason, now()];
    this.onChange();
  }
}

async function problemOf(check: () => Promise<unknown>): Promise<string> {
  try {
    const result = await Promise.resolve().then(check); // after the engine's step
    return result === undefined || result ? "" : "the check has returned false";
  } catch (error) {
    const hasText = error instanceof Error || typeof error === "string";
    return (hasText ? String(error) : inspect(error)) || "the check has failed";
  }
}
