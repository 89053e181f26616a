import type { Call } from "./call.js";
import type { Engine } from "./engine.js";
import type { Timer } from "./loop.js";
import type { Request } from "./queues.js";
import { release } from "./release.js";
import { asError, isNodeError, LIMIT_CODES } from "./replies.js";
import type { Command, Reply } from "./resp.js";
import type { Session } from "./session.js";
import { pauseAfter } from "./time.js";
import { warn } from "./warn.js";

/** Ends the acquire of a job whose run is done. */
export const ALREADY_DONE = Symbol("already done");

/**
 * Marks a run whose work has called `done`, and keeps its lock. Its failure is silent, because the
 * end of the block marks the run again.
 */
export class EarlyMark implements Request {
  readonly queue = "closes";
  isStored = false;
  #retry: Timer | undefined;
  #failures = 0;
  #hasEnded = false;

  /** `mark` is JOB.DONE without its last word. */
  constructor(
    private readonly engine: Engine,
    private readonly mark: Command,
  ) {
    engine.renewals.submit(this);
  }

  command(): Command {
    return [...this.mark, "HOLD"];
  }

  handle(_: Command, reply: Reply): boolean {
    this.isStored = reply === "OK";
    if (this.#hasEnded) return true;
    if (isNodeError(reply)) return false;
    if (LIMIT_CODES.includes(asError(reply).code)) {
      this.#retry = this.engine.loop.after(pauseAfter(++this.#failures), () => this.repeat());
    }
    return true;
  }

  repeat(): void {
    if (!this.#hasEnded) this.engine.renewals.submit(this);
  }

  end(): void {
    this.#hasEnded = true;
    this.#retry?.stop();
    this.engine.renewals.withdraw(this);
  }
}

/**
 * Marks a finished run and closes its session, with one request that it repeats for one TTL. It
 * does not fail, because an error would make the caller repeat finished work.
 */
export class Job implements Call, Request {
  readonly needsRenewals = true;
  readonly keepsProcessAlive = true;
  readonly queue = "closes";
  readonly #timer: Timer;
  #failures = 0;
  #refusal = "";
  #hasEnded = false;

  /** Takes the session over, and keeps it renewed. `mark` is JOB.DONE without its last word. */
  constructor(
    private readonly engine: Engine,
    private readonly session: Session,
    private readonly mark: Command,
    private readonly earlyMark: EarlyMark | undefined,
    private readonly onEnded: () => void,
  ) {
    session.owner = {};
    session.endWork();
    engine.add(this);
    engine.renewals.submit(this);
    this.#timer = engine.loop.after(session.ttlMs, () => {
      engine.loop.afterReads(() => this.#giveUp());
    });
  }

  command(): Command {
    return [...this.mark, "CLOSE"];
  }

  handle(_: Command, reply: Reply): boolean {
    if (this.#hasEnded) return true;
    if (isNodeError(reply)) return false;
    if (reply === "OK") {
      this.session.forget();
      this.#end();
      this.onEnded();
      return true;
    }
    const { code, text } = asError(reply);
    this.#refusal = text;
    if (!LIMIT_CODES.includes(code)) this.#giveUp();
    else this.engine.loop.after(pauseAfter(++this.#failures), () => this.repeat());
    return true;
  }

  repeat(): void {
    if (!this.#hasEnded) this.engine.renewals.submit(this);
  }

  #giveUp(): void {
    if (this.#hasEnded) return;
    const problem = this.#refusal || this.engine.renewals.problem || "no reply in time";
    if (!this.earlyMark?.isStored) {
      warn(`the finished job "${this.mark[1]}" has no mark, and may run again: ${problem}`);
    }
    release(this.engine, this.session, this.onEnded);
    this.#end();
  }

  #end(): void {
    this.#hasEnded = true;
    this.#timer.stop();
    this.engine.renewals.withdraw(this);
    this.engine.remove(this);
  }
}
