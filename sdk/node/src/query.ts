import type { Call } from "./call.js";
import type { Engine } from "./engine.js";
import { UnavailableError } from "./errors.js";
import type { Timer } from "./loop.js";
import type { Request } from "./queues.js";
import {
  asError,
  closedError,
  integer,
  isNodeError,
  list,
  refusal,
  text,
  TOO_MANY_CALLS,
} from "./replies.js";
import type { Command, Reply } from "./resp.js";
import { ANSWER_MS, now } from "./time.js";
import type { Holder } from "./types.js";

/** Reads the holder of a lock. It fails as an acquire with a wait of zero does. */
export function readHolder(engine: Engine, name: string): Promise<Holder | undefined> {
  if (engine.isClosed) throw closedError();
  return new Promise((resolve, reject) => new Query(engine, name, resolve, reject));
}

/** One request without a session, which is repeated until a node answers it. */
export class Query implements Call, Request {
  readonly keepsProcessAlive = true;
  readonly queue = "reads";
  readonly giveUpAt = now() + ANSWER_MS;
  readonly #timer: Timer;
  #isBrief = true;
  #hasEnded = false;

  constructor(
    private readonly engine: Engine,
    private readonly name: string,
    private readonly resolve: (holder: Holder | undefined) => void,
    private readonly reject: (error: unknown) => void,
  ) {
    engine.add(this);
    engine.opens.submit(this);
    this.#timer = engine.loop.after(ANSWER_MS, () => {
      const isBehind = engine.isBehindBacklog(engine.opens, this);
      const problem = isBehind ? TOO_MANY_CALLS : engine.opens.problem || "no reply in time";
      engine.loop.afterReads(() => this.#giveUp(problem));
    });
  }

  drop(): void {
    this.#giveUp(TOO_MANY_CALLS);
  }

  command(): Command {
    return this.#isBrief ? ["LOCK.INFO", this.name, "BRIEF"] : ["LOCK.INFO", this.name];
  }

  handle(_: Command, reply: Reply): boolean {
    if (isNodeError(reply)) return false;
    const holders = list(reply, "holders") ?? [];
    // The list also has former holders of a shared lock or a semaphore, whose places are kept.
    const first = holders.find((one) => !text(one, "kept"));
    if (this.#isBrief && holders.length > 0 && !first && text(reply, "state") === "held") {
      this.#isBrief = false;
      this.repeat();
      return true;
    }
    // A Redis key is not listed, and has only a token.
    const state = lockState(reply, first ?? reply);
    if (state) this.resolve(state.holder);
    else this.reject(refusal(`read "${this.name}"`, asError(reply)));
    this.#end();
    return true;
  }

  repeat(): void {
    if (!this.#hasEnded) this.engine.opens.submit(this);
  }

  fail(error: unknown): void {
    this.reject(error);
    this.#end();
  }

  onLockerClosed(): void {
    this.fail(closedError());
  }

  #giveUp(problem: string): void {
    this.fail(new UnavailableError(`cannot read "${this.name}": ${problem}`));
  }

  #end(): void {
    this.#hasEnded = true;
    this.#timer.stop();
    this.engine.opens.withdraw(this);
    this.engine.remove(this);
  }
}

/** Returns undefined unless the reply has the form of LOCK.INFO. */
function lockState(reply: Reply, first: Reply): { holder?: Holder } | undefined {
  const state = text(reply, "state");
  if (state !== "held") return state ? {} : undefined;
  const token = integer(first, "token");
  if (token === undefined) return undefined;
  const [client = "", meta = ""] = [text(first, "client"), text(first, "meta")];
  return { holder: { client, token: BigInt(token), meta } };
}
