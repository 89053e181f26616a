import { Block } from "./block.js";
import type { Call } from "./call.js";
import type { Claim } from "./claims.js";
import type { Engine } from "./engine.js";
import { type CoorddError, UnavailableError } from "./errors.js";
import { ALREADY_DONE } from "./job.js";
import { Timer } from "./loop.js";
import type { Pipeline, Subscriber } from "./pipeline.js";
import { release } from "./release.js";
import {
  asError,
  busyError,
  closedError,
  describe,
  integer,
  isNodeError,
  LIMIT_CODES,
  outcomeOf,
  refusal,
  text,
  TOO_MANY_CALLS,
} from "./replies.js";
import type { Command, Push, Reply, ReplyError } from "./resp.js";
import { type Owner, Session } from "./session.js";
import { ANSWER_MS, DAY_MS, exactNow, jitter, now, pauseAfter } from "./time.js";

const REFUSED_AWAIT_PAUSE_MS = 1000;
const MAX_RENEWALS_BEFORE_WORK = 3;

/** An acquire that loses its session returns to Opening. */
enum State {
  /** It waits for a session. */
  Opening,
  /** It asks for the lock. */
  Acquiring,
  /** It has a place in the queue. */
  Waiting,
  /** It needs a renewal, or the connection for renewals. */
  Granted,
  /** It has failed, and the caller waits for the close of the session. */
  Closing,
  Ended,
}

/** Whether the node will push the end of a wait. */
enum Subscription {
  Active,
  /** Repeating the acquire asks for the push. */
  Missing,
  /** A quota has refused to repeat the acquire, so LOCK.AWAIT asks for the push. */
  OverLimit,
}

/** Is told exactly once how an acquire has ended. */
export interface Caller {
  resolve(block: Block): void;
  reject(error: unknown): void;
}

/** Asks for a lock until it has a Block or an error. */
export class Acquire implements Call, Owner, Subscriber {
  readonly needsRenewals = true;
  readonly keepsProcessAlive = true;
  readonly queue = "acquires";
  #state = State.Opening;
  #session: Session | undefined;
  #hasSpare = false;
  /** The pipeline on which it has reserved a subscription, while it is Acquiring or Waiting. */
  #pipeline: Pipeline | undefined;
  /** The command whose reply is expected. */
  #command: Command | undefined;
  #waiter = "";
  /** The session has had a place in the queue, and may have been granted the lock there. */
  #hasQueued = false;
  #subscription = Subscription.Missing;
  #token = 0n;
  /** When the call of a job began, on the cluster's clock. */
  #beganMs = 0;
  readonly #began = now();
  readonly #waitUntil: number;
  /** It is set when the wait has ended. */
  #answerUntil: number | undefined;
  #restarts = 0;
  #lateRenewals = 0;
  readonly #timer: Timer;
  #retry: Timer | undefined;

  constructor(
    private readonly engine: Engine,
    private readonly claim: Claim,
    private readonly caller: Caller,
  ) {
    this.#waitUntil = this.#began + claim.waitMs;
    this.#timer = new Timer(engine.loop, () => this.#onTimer());
  }

  /** `spare` is a session that was opened ahead. A closed Locker has none. */
  start(spare?: Session): void {
    if (this.engine.isClosed) this.onLockerClosed();
    if (this.#state !== State.Opening) return;
    this.engine.add(this);
    if (this.claim.waitMs > 0) this.#timer.set(this.#waitUntil);
    else this.#endWait();
    if (!spare) return this.#open();
    [spare.owner, this.#session, this.#hasSpare] = [this, spare, true];
    if (spare.id) this.onOpened();
  }

  /** Ends the acquire for a reason of the caller. */
  cancel(reason: unknown): void {
    if (this.#state >= State.Closing) return;
    this.#change(State.Closing);
    this.#timer.stop();
    const reject = () => {
      this.#end();
      this.caller.reject(reason);
    };
    if (this.#session?.id) return release(this.engine, this.#session, reject);
    this.#session?.close();
    reject();
  }

  fail(error: CoorddError): void {
    if (this.#state >= State.Closing) return;
    this.engine.events?.report("refused", this.claim, this.#began, error);
    this.cancel(error);
  }

  onLockerClosed(): void {
    this.fail(closedError());
  }

  onRenewalsConnected(): void {
    this.#tryToEnter();
  }

  onOpened(): void {
    this.#change(State.Acquiring);
  }

  onOpenRefused(error?: ReplyError): void {
    // A quota may have refused the spare only because the session before it was still open.
    if (this.#hasSpare) this.#open();
    else if (error) this.#refuse(error);
    else this.drop();
  }

  onRenewed(): void {
    this.#tryToEnter();
    // The lock would otherwise stay taken and unused.
    if (this.#state === State.Granted && ++this.#lateRenewals >= MAX_RENEWALS_BEFORE_WORK) {
      const limit = this.#leaseMs < this.claim.ttlMs ? "maxHoldMs" : "TTL";
      this.#giveUp(`replies take too long for a ${limit} of ${this.#leaseMs} ms`);
    }
  }

  onRenewalRefused(error: ReplyError): void {
    if (error.code === "NOPERM") this.#refuse(error);
  }

  /** No work has started, so the acquire can begin again. */
  onLost(): void {
    this.#session?.close();
    [this.#session, this.#hasQueued] = [undefined, false];
    this.#change(State.Opening);
    this.#retryAfter(pauseAfter(++this.#restarts), () => this.#open());
  }

  get giveUpAt(): number | undefined {
    if (this.#hasQueued) return undefined;
    return this.#answerUntil ?? Math.max(this.#waitUntil, now()) + ANSWER_MS;
  }

  drop(): void {
    this.#giveUp(TOO_MANY_CALLS);
  }

  command(): Command {
    if (this.#state === State.Waiting && this.#subscription !== Subscription.Missing) {
      this.#command = ["LOCK.AWAIT", this.claim.names[0]!, this.#waiter];
      if (this.#subscription === Subscription.OverLimit) this.#command.push("ASYNC");
      return this.#command;
    }
    // Only the secret lets a new connection have the wait withdrawn if this process dies.
    const { id, secret } = this.#session!;
    const { words = [], calledAt } = this.claim.run ?? {};
    const age = calledAt === undefined ? [] : ["AGE", Math.floor(exactNow() - calledAt)];
    const owner = ["SESSION", id, secret, "OWNER", "hold"];
    this.#command = [...this.claim.command, ...words, ...age, ...owner];
    // Without WAIT, the command leaves the queue and learns who holds the lock.
    const left = Math.ceil(this.#waitUntil - now());
    if (left > 0) this.#command.push("WAIT", Math.min(left + ANSWER_MS, DAY_MS), "ASYNC");
    return this.#command;
  }

  handle(command: Command, reply: Reply): boolean {
    if (command !== this.#command) return true; // the state has changed meanwhile
    if (isNodeError(reply)) return false;
    const waiter = integer(reply, "queued") === undefined ? undefined : text(reply, "waiter");
    if (waiter) this.#onQueued(waiter, command.at(-1) === "ASYNC");
    else this.#onOutcome(reply);
    return true;
  }

  repeat(command: Command): void {
    if (command === this.#command) this.#pipeline?.submit(this);
  }

  onPush(push: Push): void {
    const outcome = outcomeOf(push);
    if (outcome !== undefined) this.#onOutcome(outcome);
  }

  resubscribe(): void {
    this.#subscription = Subscription.Missing;
    this.#pipeline?.submit(this);
  }

  get #leaseMs(): number {
    return Math.min(this.claim.ttlMs, this.claim.maxHoldMs);
  }

  #open(): void {
    this.#session = new Session(this.engine, this, this.claim.ttlMs);
    this.#hasSpare = false;
  }

  /** Leaves the request of the former state, and submits that of the new one. */
  #change(state: State): void {
    this.#retry?.stop();
    this.#pipeline?.withdraw(this);
    this.#pipeline?.unsubscribe(this.#waiter);
    [this.#state, this.#command, this.#waiter] = [state, undefined, ""];
    if (state === State.Waiting) return;
    this.#pipeline?.unreserve();
    this.#pipeline = state === State.Acquiring ? this.engine.pipelineWithRoom() : undefined;
    this.#pipeline?.reserve();
    this.#pipeline?.submit(this);
  }

  #onQueued(waiter: string, isSubscribed: boolean): void {
    this.#hasQueued = true;
    // The wait may have ended while the request was on its way.
    if (this.#answerUntil !== undefined) return this.#change(State.Acquiring);
    if (waiter !== this.#waiter) {
      this.#change(State.Waiting);
      this.#waiter = waiter;
      this.#pipeline?.subscribe(waiter, this);
    }
    if (isSubscribed) this.#subscription = Subscription.Active;
  }

  /** Takes a grant or an error, from a reply or a push. */
  #onOutcome(outcome: Reply): void {
    const token = integer(outcome, "token");
    const { maxHoldMs } = this.claim;
    const untilMs = maxHoldMs < Infinity ? Number(integer(outcome, "until_ms")) : Infinity;
    if (token === undefined || !(untilMs > 0)) return this.#onError(asError(outcome));
    const beganMs = this.claim.run ? integer(outcome, "began_ms") : 0;
    // Without this field, the cluster has not checked whether the run is done.
    if (beganMs === undefined) return this.#onError(asError(outcome));
    this.#change(State.Granted);
    if (untilMs < Infinity) this.#session?.limit(untilMs, maxHoldMs);
    [this.#token, this.#beganMs, this.#lateRenewals] = [BigInt(token), Number(beganMs), 0];
    this.#tryToEnter();
  }

  #onError(error: ReplyError): void {
    const { code, text } = error;
    const isWaiting = this.#state === State.Waiting;
    if (code === "DONE") {
      this.cancel(ALREADY_DONE);
    } else if (code === "HELD") {
      this.fail(busyError(this.claim.names, error, this.engine.ownIds));
    } else if (["NOSESSION", "CANCELLED", "NOTHELD"].includes(code)) {
      // The session may keep a loss, which its next renewal would blame on the next grant.
      this.#session?.lose(text);
    } else if (isWaiting && code === "TIMEOUT") {
      this.#change(State.Acquiring);
    } else if (isWaiting && isNodeError(error)) {
      this.#askAgain(Subscription.Missing); // only a push gets here, and it ends the subscription
    } else if (isWaiting && LIMIT_CODES.includes(code)) {
      const isActive = this.#subscription === Subscription.Active;
      this.#askAgain(isActive ? Subscription.Active : Subscription.OverLimit);
    } else {
      this.#refuse(error);
    }
  }

  #askAgain(subscription: Subscription): void {
    this.#subscription = subscription;
    this.#retryAfter(jitter(REFUSED_AWAIT_PAUSE_MS), () => this.#pipeline?.submit(this));
  }

  #retryAfter(ms: number, retry: () => void): void {
    this.#retry?.stop();
    this.#retry = this.engine.loop.after(ms, retry);
  }

  #tryToEnter(): void {
    const session = this.#session;
    // Opening the connection for renewals during the work could take longer than the lock lasts.
    if (this.#state !== State.Granted || !session || !this.engine.renewals.isConnected()) return;
    if (session.deadline - now() < this.#leaseMs / 4) return session.renewBy(now());
    this.engine.events?.report("granted", this.claim, this.#began);
    const block = new Block(this.engine, this.claim, session, this.#token, this.#beganMs);
    this.#end();
    this.caller.resolve(block);
  }

  #onTimer(): void {
    if (this.#answerUntil === undefined) return this.#endWait();
    const problem = this.#whyUnanswered();
    this.engine.loop.afterReads(() => this.#giveUp(problem));
  }

  #whyUnanswered(): string {
    const { engine } = this;
    const pipeline = this.#pipeline ?? engine.opens;
    const request = this.#state === State.Opening ? this.#session : this;
    if (request && engine.isBehindBacklog(pipeline, request)) return TOO_MANY_CALLS;
    return pipeline.problem || engine.renewals.problem || "no reply in time";
  }

  #endWait(): void {
    // This time starts when the end of the wait is noticed, so that a paused process still asks.
    this.#answerUntil = now() + ANSWER_MS;
    this.#timer.set(this.#answerUntil);
    if (this.#state === State.Waiting) this.#change(State.Acquiring);
  }

  #refuse(error: ReplyError): void {
    this.fail(refusal(`acquire ${describe(this.claim.names)}`, error));
  }

  #giveUp(problem: string): void {
    this.fail(new UnavailableError(`cannot acquire ${describe(this.claim.names)}: ${problem}`));
  }

  #end(): void {
    this.#state = State.Ended;
    this.#timer.stop();
    this.engine.remove(this);
  }
}
