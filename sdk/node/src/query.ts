import { closedError, type Engine } from "./engine.js";
import { UnavailableError } from "./errors.js";
import type { Timer } from "./loop.js";
import type { Request } from "./pipeline.js";
import { asError, integer, NODE_CODES, refusal, text } from "./replies.js";
import { type Command, type Reply, ReplyError } from "./resp.js";
import { onAbort } from "./signals.js";
import { ANSWER_MS } from "./time.js";
import type { Holder } from "./types.js";

export interface LockState {
  /** A lock can have no holder and still be reserved. */
  isFree: boolean;
  holder: Holder | undefined;
}

/** Reads the state of a lock. It fails as an acquire with a wait of zero does. */
export async function readLock(engine: Engine, name: string, signal?: AbortSignal) {
  signal?.throwIfAborted();
  if (engine.isClosed) throw closedError();
  let stopListening: () => unknown = () => undefined;
  try {
    return await new Promise<LockState>((resolve, reject) => {
      const query = new Query(engine, name, resolve, reject);
      stopListening = onAbort(signal, (reason) => engine.loop.run(() => query.fail(reason)));
    });
  } finally {
    stopListening();
  }
}

/** One request without a session, which is repeated until a node answers it. */
export class Query implements Request {
  readonly #timer: Timer;
  #isBrief = true;

  constructor(
    private readonly engine: Engine,
    private readonly name: string,
    private readonly resolve: (state: LockState) => void,
    private readonly reject: (error: unknown) => void,
  ) {
    engine.queries.add(this);
    engine.opens.submit(this);
    this.#timer = engine.loop.after(ANSWER_MS, () => {
      const message = `cannot read "${name}": ${engine.opens.problem || "no reply in time"}`;
      engine.loop.afterReads(() => this.fail(new UnavailableError(message)));
    });
  }

  command(): Command {
    return this.#isBrief ? ["LOCK.INFO", this.name, "BRIEF"] : ["LOCK.INFO", this.name];
  }

  handle([command]: Command, reply: Reply): boolean {
    if (reply instanceof ReplyError && NODE_CODES.includes(reply.code)) return false;
    const listed = reply instanceof Map ? reply.get("holders") : undefined;
    const holders = Array.isArray(listed) ? listed : [];
    // The list also has former holders of a shared lock or a semaphore, whose places are kept.
    const first = holders.find((one) => !text(one, "kept"));
    if (this.#isBrief && holders.length > 0 && !first && text(reply, "state") === "held") {
      this.#isBrief = false;
      this.repeat();
      return true;
    }
    // A Redis key is not listed, and has only a token.
    const state = lockState(reply, first ?? reply);
    if (state) this.resolve(state);
    else this.reject(refusal(`read "${this.name}"`, command, asError(reply)));
    this.#end();
    return true;
  }

  repeat(): void {
    if (this.engine.queries.has(this)) this.engine.opens.submit(this);
  }

  fail(error: unknown): void {
    this.reject(error);
    this.#end();
  }

  #end(): void {
    this.#timer.stop();
    this.engine.opens.withdraw(this);
    this.engine.queries.delete(this);
  }
}

/** Returns undefined unless the reply has the form of LOCK.INFO. */
function lockState(reply: Reply, first: Reply): LockState | undefined {
  const state = text(reply, "state");
  if (state !== "held") return state ? { isFree: state === "free", holder: undefined } : undefined;
  const token = integer(first, "token");
  if (token === undefined) return undefined;
  const [client = "", meta = ""] = [text(first, "client"), text(first, "meta")];
  return { isFree: false, holder: { client, token: BigInt(token), meta } };
}
