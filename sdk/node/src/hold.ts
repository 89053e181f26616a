import type { Claim } from "./claims.js";
import { closedError, type Engine } from "./engine.js";
import { type CoorddError, LockLostError, UnavailableError } from "./errors.js";
import { Timer } from "./loop.js";
import type { Channel, Wait } from "./pipeline.js";
import {
  asError,
  busyError,
  describe,
  integer,
  leaseMs,
  LIMIT_CODES,
  NODE_CODES,
  refusal,
  text,
} from "./replies.js";
import { type Command, type Reply, ReplyError } from "./resp.js";
import { Session } from "./session.js";
import { ANSWER_MS, DAY_MS, exactNow, jitter, now, pauseAfter } from "./time.js";
import type { LockEvent } from "./types.js";
import { warn } from "./warn.js";

/** How long the end of the work waits for the close. */
const RELEASE_MS = 2000;
const REFUSED_AWAIT_PAUSE_MS = 1000;
const MAX_RENEWALS_BEFORE_WORK = 3;

/** A hold that loses its session before Entered returns to Opening. */
export enum State {
  /** It asks for a session. */
  Opening,
  /** It asks for the lock. */
  Acquiring,
  /** It has a place in the queue. */
  Waiting,
  /** It needs a renewal, or the connection for renewals. */
  Granted,
  /** The work runs, even if the lock is lost. */
  Entered,
  /** The caller waits for the close of the session. */
  Closing,
  Ended,
}

/** One acquire, and the hold that it leads to. */
export class Hold implements Wait {
  state = State.Opening;
  /** It is valid from Granted. */
  token = 0n;
  /** What has ended the acquire. */
  error: unknown;
  /** Is called at Entered, at a loss and at Ended. */
  wake: () => void = () => undefined;
  #session: Session | undefined;
  #loss: LockLostError | undefined;
  #pipeline: Channel;
  /** The command whose reply is expected. */
  #command: Command | undefined;
  #waiter = "";
  /** The connection will get the push for the waiter. */
  #isSubscribed = false;
  /** A quota has refused to repeat the acquire. */
  #isOverLimit = false;
  /** When the wait began, and then when the work did. */
  #since = now();
  readonly #waitUntil: number;
  #answerUntil = Infinity;
  #retryAt = Infinity;
  #restarts = 0;
  #lateRenewals = 0;
  readonly #timer: Timer;

  constructor(
    private readonly engine: Engine,
    readonly claim: Claim,
  ) {
    this.#pipeline = engine.opens;
    this.#waitUntil = this.#since + claim.waitMs;
    this.#timer = new Timer(engine.loop, () => this.#onTimer());
  }

  start(): void {
    if (this.engine.isClosed && this.endsAtClose()) return this.fail(closedError());
    this.engine.holds.add(this);
    this.#change(State.Opening);
    this.#onTimer();
  }

  endsAtClose(): boolean {
    return this.state < State.Entered && !this.claim.isMark;
  }

  /** Resolves after the next call of {@link Hold.wake}. */
  nextWake(): Promise<void> {
    const { wake } = this;
    return new Promise((resolve) => (this.wake = () => resolve(wake())));
  }

  /** Returns the loss, if there is one by now or by the end of the work. */
  loss(time?: number): LockLostError | undefined {
    if (this.state === State.Entered && this.#session?.isLost(time)) {
      this.#loss ??= new LockLostError(`${this.#subject} was lost: ${this.#session.loss}`);
    }
    return this.#loss;
  }

  /** Returns why the lock is not held, or nothing if it is. */
  whyNotHeld(time?: number): LockLostError | undefined {
    if (this.state === State.Entered || this.#loss) return this.loss(time);
    return new LockLostError(`${this.#subject} was released, because its work has ended`);
  }

  /** Throws unless the lock is safe for `ms` more. */
  check(ms: number): void {
    const time = exactNow();
    const error = this.whyNotHeld(time);
    if (error) throw error;
    const left = Math.floor((this.#session?.deadline ?? 0) - time);
    if (ms > 0 && left <= ms) {
      throw new LockLostError(`${this.#subject} is safe for only ${left} ms more`);
    }
  }

  /** Ends the acquire, unless the work has begun. */
  fail(error: CoorddError): void {
    if (this.state < State.Entered) this.#report("refused", error);
    this.cancel(error);
  }

  /** Ends the acquire for a reason of the caller, unless the work has begun. */
  cancel(reason: unknown): void {
    if (this.state >= State.Entered) return;
    this.error = reason;
    this.close();
  }

  close(): void {
    if (this.state >= State.Closing) return;
    if (this.#loss)
      this.#session?.lose(""); // logs a loss that only the work has noticed
    else if (this.state === State.Entered) this.#report("released");
    this.#change(State.Closing);
    if (!this.#session) return this.#finish();
    this.#timer.set(now() + RELEASE_MS);
    this.#session.close();
  }

  command(): Command | undefined {
    const { claim } = this;
    this.#command = undefined;
    if (this.state === State.Opening && this.#retryAt === Infinity) {
      this.#command = ["SESSION.OPEN", "PX", claim.ttlMs, "NAME", this.engine.clientName];
    } else if (this.state === State.Waiting && (this.#isSubscribed || this.#isOverLimit)) {
      this.#command = ["LOCK.AWAIT", claim.names[0]!, this.#waiter];
      if (!this.#isSubscribed) this.#command.push("ASYNC");
    } else if (this.state <= State.Waiting && this.#session) {
      // Only the secret lets a new connection have the wait withdrawn if this process dies.
      this.#command = [...claim.command, "SESSION", ...this.#session.credentials, "OWNER", "hold"];
      // Without WAIT, the command leaves the queue and learns who holds the lock.
      const left = Math.ceil(this.#waitUntil - now());
      if (left > 0) this.#command.push("WAIT", Math.min(left + ANSWER_MS, DAY_MS), "ASYNC");
    }
    return this.#command;
  }

  handle(command: Command, reply: Reply, sentAt: number): boolean {
    if (command[0] === "SESSION.OPEN" && this.#handleSession(reply, sentAt)) return true;
    if (command !== this.#command) return true; // the state has changed meanwhile
    if (reply instanceof ReplyError && NODE_CODES.includes(reply.code)) return false;
    const waiter = integer(reply, "queued") === undefined ? undefined : text(reply, "waiter");
    if (waiter && this.#session) this.#onQueued(waiter, command.at(-1) === "ASYNC");
    else this.handleOutcome(reply);
    return true;
  }

  repeat(command: Command): void {
    if (command === this.#command) this.#pipeline.submit(this, this.state === State.Opening);
  }

  handleOutcome(outcome: Reply): void {
    const token = integer(outcome, "token");
    const { maxHoldMs } = this.claim;
    const untilMs = maxHoldMs < Infinity ? Number(integer(outcome, "until_ms")) : Infinity;
    if (this.#session && token !== undefined && untilMs > 0) {
      this.#change(State.Granted);
      if (untilMs < Infinity) this.#session.limit(untilMs, maxHoldMs);
      [this.token, this.#lateRenewals] = [BigInt(token), 0];
      return this.tryToEnter();
    }
    const error = asError(outcome);
    const { code, text } = error;
    const isLimit = LIMIT_CODES.includes(code);
    if (code === "HELD") {
      this.fail(busyError(this.claim.names, text));
    } else if (code === "TIMEOUT" && this.state === State.Waiting) {
      this.#change(State.Acquiring);
    } else if (["NOSESSION", "CANCELLED", "NOTHELD"].includes(code) && this.#session) {
      // The session may keep a loss, which its next renewal would blame on the next grant.
      this.#session.lose(text);
    } else if ((isLimit || NODE_CODES.includes(code)) && this.state === State.Waiting) {
      this.#isOverLimit = isLimit;
      this.#isSubscribed &&= isLimit; // a push has used the subscription
      this.#retryAfter(jitter(REFUSED_AWAIT_PAUSE_MS));
    } else {
      const [command] = this.#command ?? this.claim.command;
      this.fail(refusal(`acquire ${this.#subject}`, command, error));
    }
  }

  resubscribe(): void {
    this.#isSubscribed = this.#isOverLimit = false;
    this.#pipeline.submit(this);
  }

  tryToEnter(): void {
    const session = this.#session;
    // Opening the connection for renewals during the work could take longer than the lock lasts.
    if (this.state !== State.Granted || !session || !this.engine.renewals.isConnected()) return;
    if (session.deadline - now() < this.#leaseMs / 4) return session.renewNow();
    this.#timer.set(Infinity);
    session.beginWork();
    this.state = State.Entered;
    this.#report("granted");
    this.wake();
  }

  onRenewed(): void {
    this.tryToEnter();
    // The lock would otherwise stay taken and unused.
    if (this.state === State.Granted && ++this.#lateRenewals >= MAX_RENEWALS_BEFORE_WORK) {
      const limit = this.#leaseMs < this.claim.ttlMs ? "maxHoldMs" : "TTL";
      this.#giveUp(`replies take too long for a ${limit} of ${this.#leaseMs} ms`);
    }
  }

  onRenewalRefused(error: ReplyError): void {
    if (error.code === "NOPERM")
      this.fail(refusal(`acquire ${this.#subject}`, "SESSION.RENEW", error));
  }

  onLost(): void {
    const loss = this.loss();
    if (loss) {
      warn(loss.message);
      this.#report("lost", loss);
      return this.wake();
    }
    // No work has started, so the acquire can begin again.
    this.#session?.close();
    this.#session = undefined;
    this.#change(State.Opening);
    this.#retryAfter(pauseAfter(++this.#restarts));
  }

  onClosed(session: Session): void {
    if (session === this.#session) this.#finish();
  }

  get #subject(): string {
    return describe(this.claim.names);
  }

  get #leaseMs(): number {
    return Math.min(this.claim.ttlMs, this.claim.maxHoldMs);
  }

  #report(kind: LockEvent["kind"], error?: CoorddError): void {
    const { events } = this.engine;
    if (!events || this.claim.isMark) return;
    const time = now();
    events.report({ kind, names: this.claim.names, ms: time - this.#since, error });
    this.#since = time;
  }

  /** Leaves the request of the former state, and submits that of the new one. */
  #change(state: State): void {
    this.#pipeline.withdraw(this);
    this.#pipeline.waits.delete(this.#waiter);
    [this.state, this.#command, this.#waiter, this.#retryAt] = [state, undefined, "", Infinity];
    if (state !== State.Waiting) this.#pipeline.acquires.delete(this);
    if (state > State.Acquiring) return;
    this.#pipeline = state === State.Opening ? this.engine.opens : this.engine.pipelineForWait();
    if (state === State.Acquiring) this.#pipeline.acquires.add(this);
    this.#pipeline.submit(this, state === State.Opening);
  }

  /** Returns false unless the reply has a session. */
  #handleSession(reply: Reply, sentAt: number): boolean {
    const [id, secret] = [text(reply, "session"), text(reply, "secret")];
    if (!id || !secret || Number.isNaN(leaseMs(reply))) return false;
    const session = new Session(this.engine, this, this.claim.ttlMs, [id, secret]);
    if (this.state === State.Opening) {
      session.extend(reply, sentAt);
      this.#session = session;
      this.#change(State.Acquiring);
    } else {
      session.close();
    }
    return true;
  }

  #onQueued(waiter: string, isSubscribed: boolean): void {
    // The wait may have ended while the request was on its way.
    if (this.#answerUntil < Infinity) return this.#change(State.Acquiring);
    if (waiter !== this.#waiter) {
      this.#change(State.Waiting);
      this.#waiter = waiter;
      this.#pipeline.waits.set(waiter, this);
    }
    this.#isSubscribed ||= isSubscribed;
  }

  #giveUp(problem: string): void {
    this.fail(new UnavailableError(`cannot acquire ${this.#subject}: ${problem}`));
  }

  #retryAfter(ms: number): void {
    this.#retryAt = now() + ms;
    this.#schedule();
  }

  #schedule(): void {
    const limit = this.#answerUntil === Infinity ? this.#waitUntil : this.#answerUntil;
    this.#timer.set(Math.min(limit, this.#retryAt));
  }

  #onTimer(): void {
    const time = now();
    if (this.state === State.Closing) return this.#finish();
    if (time >= this.#answerUntil) {
      const problem = this.#pipeline.problem || this.engine.renewals.problem || "no reply in time";
      return this.engine.loop.afterReads(() => this.#giveUp(problem));
    }
    if (time >= this.#retryAt) {
      this.#retryAt = Infinity;
      this.#pipeline.submit(this, this.state === State.Opening);
    }
    if (time >= this.#waitUntil && this.#answerUntil === Infinity) {
      // This time starts when the end of the wait is noticed, so that a paused process still asks.
      this.#answerUntil = time + ANSWER_MS;
      if (this.state === State.Waiting) this.#change(State.Acquiring);
    }
    this.#schedule();
  }

  #finish(): void {
    if (this.state !== State.Closing) return;
    this.#timer.stop();
    this.engine.holds.delete(this);
    this.state = State.Ended;
    this.wake();
  }
}
