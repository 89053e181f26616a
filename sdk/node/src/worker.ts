import type { Call } from "./call.js";
import type { Engine } from "./engine.js";
import { type CoorddError, LockLostError } from "./errors.js";
import { Health } from "./health.js";
import type { Timer } from "./loop.js";
import { deletedError, Membership, type MembershipHost } from "./membership.js";
import type { PartitionWork } from "./pool-types.js";
import type { Request } from "./queues.js";
import { release } from "./release.js";
import {
  asError,
  integer,
  isNodeError,
  LIMIT_CODES,
  otherCount,
  refusal,
  text,
} from "./replies.js";
import type { Command, Reply, ReplyError } from "./resp.js";
import { type Owner, Session } from "./session.js";
import { pauseAfter } from "./time.js";
import { warn } from "./warn.js";

/** Work that outlasts its membership by this time fails the worker. */
const STUCK_MS = 30_000;
const CLOSE_MS = 2000;
/** After this long without a join, the worker says why. */
const SLOW_JOIN_MS = 10_000;

/** The checked arguments of `Pool.run`. */
export interface WorkerSettings {
  pool: string;
  partitions: number;
  id: string;
  address: string;
  ttlMs: number;
  healthy: (() => unknown) | undefined;
  work: PartitionWork | undefined;
}

/** One call of `Pool.run`. It joins the pool with one session after another, until it leaves. */
export class Worker implements Call, Owner, Request, MembershipHost {
  readonly needsRenewals = true;
  readonly keepsProcessAlive = true;
  readonly queue = "pools";
  readonly pool: string;
  readonly id: string;
  readonly subject: string;
  readonly work: PartitionWork | undefined;
  isLeaving = false;
  hasSynced = false;
  /** It stays until all its work has returned. */
  membership: Membership | undefined;
  #session: Session | undefined;
  /** POOL.JOIN or POOL.CREATE, until it is answered. */
  #command: Command | undefined;
  #requests = 0;
  #failures = 0;
  #lastRefusal = "";
  /** It is empty before the first join. */
  #incarnation = "";
  #error: CoorddError | undefined;
  #timer: Timer | undefined;
  #slowJoin: Timer | undefined;
  #onEnded: (() => void) | undefined;
  readonly #health: Health;

  /** The first call of `settle` has the result. */
  constructor(
    private readonly engine: Engine,
    private readonly settings: WorkerSettings,
    private readonly settle: (error?: CoorddError) => void,
  ) {
    [this.pool, this.id, this.work] = [settings.pool, settings.id, settings.work];
    this.subject = `worker "${this.id}" of pool "${this.pool}"`;
    const report = () => this.membership?.report();
    this.#health = new Health(engine.loop, this.subject, settings.healthy, report);
    engine.add(this);
    this.#open();
  }

  get problem(): string | undefined {
    return this.#health.problem;
  }

  /** Hands all partitions over, and then ends the call. */
  leave(): void {
    if (this.isLeaving) return;
    this.isLeaving = true;
    if (this.membership) this.membership.report();
    else this.#end();
  }

  onLockerClosed(): void {
    const { engine } = this;
    const handOver: Call = { delaysClose: true };
    const timer = engine.loop.after(CLOSE_MS, () => engine.remove(handOver));
    engine.add(handOver);
    this.#onEnded = () => (timer.stop(), engine.remove(handOver));
    this.leave();
  }

  /** A worker that has served waits for a repair instead, as it does in an outage. */
  fail(error: CoorddError): void {
    if (!this.hasSynced) this.#giveUp(error);
  }

  onOpened(): void {
    this.#join();
  }

  onOpenRefused(error?: ReplyError): void {
    this.#session = undefined;
    if (error && this.#isFinal(error)) return this.#refuse(error);
    this.#retry(error?.text, () => this.#open());
  }

  onRenewalRefused(error: ReplyError): void {
    if (error.code === "NOPERM") this.#refuse(error);
  }

  /** The session has ended before the join. */
  onLost(): void {
    this.#session?.close();
    [this.#session, this.#command] = [undefined, undefined];
    this.#retry(undefined, () => this.#open());
  }

  command(): Command | undefined {
    return this.#command;
  }

  handle(command: Command, reply: Reply): boolean {
    if (command !== this.#command) return true; // the state has changed meanwhile
    if (isNodeError(reply)) return false;
    this.#command = undefined;
    const incarnation = text(reply, "incarnation");
    if (!incarnation) this.#onRefused(asError(reply));
    else if (command[0] === "POOL.CREATE") this.#join();
    else this.#onJoined(incarnation, reply);
    return true;
  }

  repeat(command: Command): void {
    if (command === this.#command) this.engine.opens.submit(this);
  }

  onMembershipEnded(error: CoorddError | undefined): void {
    this.#error = error;
    this.#timer = this.engine.loop.after(STUCK_MS, () => {
      const message = `the work of ${this.subject} still runs ${STUCK_MS} ms after its loss`;
      [this.#error, this.isLeaving] = [new LockLostError(`${message}; end the process`), true];
      this.#finish();
    });
  }

  onWorkReturned(): void {
    this.membership = undefined;
    if (this.isLeaving || this.#error) this.#end();
    else this.onLost();
  }

  #open(): void {
    this.#session = new Session(this.engine, this, this.settings.ttlMs);
    this.#slowJoin ??= this.engine.loop.after(SLOW_JOIN_MS, () => {
      const { problem } = this.engine.opens;
      if (problem) warn(`${this.subject} cannot join yet: ${problem}`);
    });
  }

  #send(command: Command): void {
    this.#command = command;
    this.engine.opens.submit(this);
  }

  /** Each attempt has a new request number, so that a late copy of a refused one does nothing. */
  #join(): void {
    const [{ id, secret }, { address }] = [this.#session!, this.settings];
    const options = [...(address ? ["ADDRESS", address] : []), "STARTING"];
    const low = this.#requests > 0 ? ["LOW", this.#requests] : [];
    const request = ["REQUEST", ++this.#requests, ...low];
    this.#send(["POOL.JOIN", this.pool, this.id, "SESSION", id, secret, ...options, ...request]);
  }

  #create(deletions: string): void {
    const { partitions } = this.settings;
    this.#send(["POOL.CREATE", this.pool, "PARTITIONS", partitions, "DELETIONS", deletions]);
  }

  #onJoined(incarnation: string, reply: Reply): void {
    const isOther = (this.#incarnation ||= incarnation) !== incarnation;
    const mismatch = otherCount(this.pool, this.settings.partitions, reply);
    if (isOther || mismatch) return this.#giveUp(mismatch ?? deletedError(this.pool));
    this.#slowJoin?.stop();
    [this.#failures, this.#lastRefusal, this.#slowJoin] = [0, "", undefined];
    const startMs = Number(integer(reply, "start_ms") ?? 0);
    this.membership = new Membership(this.engine, this, this.#session!, startMs);
  }

  #onRefused(error: ReplyError): void {
    const { code, text } = error;
    const deletions = code === "CONFLICT" ? /"current":"(\d+)"/.exec(text)?.[1] : undefined;
    if (code === "NOPOOL" && this.#incarnation) this.#giveUp(deletedError(this.pool));
    else if (code === "NOPOOL") this.#create("0");
    else if (deletions) this.#create(deletions);
    else if (code === "POOLEXISTS") this.#join();
    else if (code === "NOSESSION") this.#session?.lose(text);
    else if (code === "CANCELLED") this.#retry(undefined, () => this.#join());
    else if (this.#isFinal(error)) this.#refuse(error);
    else this.#retry(text, () => this.#join());
  }

  #isFinal({ code }: ReplyError): boolean {
    return !this.hasSynced && code !== "WORKERBUSY" && !LIMIT_CODES.includes(code);
  }

  /** A member keeps its partitions until its deadline. */
  #giveUp(error: CoorddError): void {
    if (this.membership || this.isLeaving) return;
    this.#error = error;
    this.leave();
  }

  #refuse(error: ReplyError): void {
    this.fail(refusal(`run ${this.subject}`, error));
  }

  /** It warns once of each kind of refusal. */
  #retry(refusal: string | undefined, retry: () => void): void {
    const code = refusal?.split(" ", 1)[0] ?? this.#lastRefusal;
    if (code !== this.#lastRefusal) warn(`${this.subject} cannot join yet: ${refusal}`);
    this.#lastRefusal = code;
    this.#timer?.stop();
    this.#timer = this.engine.loop.after(pauseAfter(++this.#failures), retry);
  }

  /** No work may be running, because the close of the session frees the partitions. */
  #end(): void {
    const session = this.#session;
    [this.isLeaving, this.#session, this.#command] = [true, undefined, undefined];
    this.#timer?.stop();
    if (session?.id) return release(this.engine, session, () => this.#finish());
    session?.close();
    this.#finish();
  }

  #finish(): void {
    this.#health.stop();
    this.#slowJoin?.stop();
    this.engine.opens.withdraw(this);
    this.engine.remove(this);
    this.#onEnded?.();
    this.settle(this.#error);
  }
}
