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

  /** Takes the session over, and keeps it renewed. `mark` is JOB.DONE without its session. */
  constructor(
    private readonly engine: Engine,
    private readonly session: Session,
    private readonly mark: Command,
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
    const { id, secret } = this.session;
    return [...this.mark, "SESSION", id, secret, "OWNER", "hold", "CLOSE"];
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
    warn(`the finished job "${this.mark[1]}" has no mark, and may run again: ${problem}`);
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
