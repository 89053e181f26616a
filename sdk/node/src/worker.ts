import { Assignment } from "./assignment.js";
import type { Call } from "./call.js";
import { callInWorker, currentContext } from "./context.js";
import type { Engine } from "./engine.js";
import { CoorddError, LockLostError, MisconfiguredError } from "./errors.js";
import { Health } from "./health.js";
import { Timer } from "./loop.js";
import type { PartitionFunctions, PartitionUser } from "./partition.js";
import type { Subscriber } from "./pipeline.js";
import { release } from "./release.js";
import {
  asError,
  detail,
  integer,
  isNodeError,
  LIMIT_CODES,
  list,
  otherCount,
  refusal,
  text,
} from "./replies.js";
import type { Command, Reply, ReplyError } from "./resp.js";
import { type Owner, Session } from "./session.js";
import { now, pauseAfter } from "./time.js";
import { Waiters } from "./waiters.js";
import { inform, warn } from "./warn.js";

/** After this much silence the worker reads its assignment, which finds a node that has stopped. */
const SILENCE_MS = 5000;
/** Work that outlasts its membership by this time fails the worker. */
const STUCK_MS = 30_000;
/** A leave that the cluster refuses is repeated for this long. */
const REFUSED_MS = 10_000;
/** After this long without a join, the worker says why. */
const SLOW_JOIN_MS = 10_000;

export const ONE_PROCESS =
  "a worker is one process with its own ID and address, also under a server that forks or reloads";
const BUSY_PARTITIONS =
  "busy partitions can cause this, because the steps of all of them share the event loop; " +
  "use shorter steps, fewer partitions or a longer ttlMs";

enum State {
  /** It waits for a session, or pauses before it asks for one. */
  Opening,
  Creating,
  Joining,
  Member,
  /** The membership has ended, and its work has not. */
  Stopping,
  Closing,
  Ended,
}

/** The checked arguments of `Pool.run`. */
export interface WorkerSettings extends PartitionFunctions {
  pool: string;
  partitions: number;
  id: string;
  address: string;
  ttlMs: number;
  healthy: (() => unknown) | undefined;
}

/** What a worker knows about one join. */
interface Membership {
  readonly assignment: Assignment;
  /** When it may report its start. */
  readonly startAt: number;
  start: "due" | "reported" | "answered";
  report: { number: number; text: string; isAnswered: boolean };
  isWaitingForShare: boolean;
}

/** One call of `Pool.run`, with one membership after another. */
export class Worker implements Call, Owner, Subscriber, PartitionUser {
  readonly needsRenewals = true;
  readonly keepsProcessAlive = true;
  readonly queue = "pools";
  readonly context = currentContext();
  readonly subject: string;
  /** It will not join again. */
  isLeaving = false;
  #state = State.Opening;
  #session: Session | undefined;
  /** The latest one, which may have ended. */
  #membership: Membership | undefined;
  /** The command whose reply is expected. */
  #command: Command | undefined;
  #deletions = "0";
  #joins = 0;
  /** It is empty before the first join. */
  #incarnation = "";
  /** It has had an assignment, so its settings were right, and a refusal may be temporary. */
  #hasSynced = false;
  #failures = 0;
  #lastRefusal = "";
  /** It is finite while the cluster refuses the leave. */
  #giveUpAt = Infinity;
  #refusedRenewal: ReplyError | undefined;
  #error: CoorddError | undefined;
  #hasSettled = false;
  readonly #timer: Timer;
  readonly #slowJoin: Timer;
  readonly #health: Health;
  readonly #settled: Waiters;

  /** `settle` is called once, with the result of `run`. */
  constructor(
    private readonly engine: Engine,
    readonly settings: WorkerSettings,
    private readonly settle: (error?: CoorddError) => void,
  ) {
    const { id, pool, healthy } = settings;
    this.subject = `worker "${id}" of pool "${pool}"`;
    const check = healthy && (() => callInWorker(this, healthy));
    this.#health = new Health(engine.loop, this.subject, check, () => this.#sync());
    this.#settled = new Waiters(engine);
    this.#timer = new Timer(engine.loop, () => this.#onTimer());
    this.#slowJoin = engine.loop.after(SLOW_JOIN_MS, () => {
      if (engine.opens.problem) warn(`${this.subject} cannot join yet: ${engine.opens.problem}`);
    });
    engine.add(this);
    this.#onTimer();
  }

  get assignment(): Assignment | undefined {
    return this.#membership?.assignment;
  }

  get hasStarted(): boolean {
    if (this.#state !== State.Member || this.isLeaving) return false;
    return this.#membership?.start === "answered" && !this.#session?.isLost();
  }

  /** All work has returned, so the pool may have another worker. */
  get hasEnded(): boolean {
    return this.#state === State.Ended;
  }

  /** Begins to hand all partitions over. */
  leave(): void {
    if (this.isLeaving) return;
    inform(`${this.subject} is leaving`);
    this.isLeaving = true;
    if (this.#state === State.Member) this.#sync();
    else this.#end();
  }

  /** Waits for up to `ms` until `run` has its result, and returns {@link hasEnded}. */
  async waitForEnd(ms: number): Promise<boolean> {
    if (!this.#hasSettled) await this.#settled.wait(ms);
    return this.hasEnded;
  }

  onLockerClosed(): void {
    this.leave();
  }

  /** A worker that has served waits for a repair instead, as it does in an outage. */
  fail(error: CoorddError): void {
    if (!this.#hasSynced) this.#end(error);
  }

  onOpened(): void {
    this.#ask(State.Joining);
  }

  onOpenRefused(error?: ReplyError): void {
    this.#session = undefined;
    if (error) this.#onRefused(error);
    else this.#pause();
  }

  onRenewed(): void {
    this.#refusedRenewal = undefined;
  }

  onRenewalRefused(error: ReplyError): void {
    if (error.code !== "NOPERM") return;
    this.#refusedRenewal = error;
    this.fail(this.#refusal(error));
  }

  onLost(): void {
    if (this.#state >= State.Stopping) return;
    const { loss, deadline } = this.#session!;
    if (this.#state === State.Member) {
      const isLate = now() >= deadline && !this.#refusedRenewal;
      const advice = isLate ? `; ${BUSY_PARTITIONS}` : "";
      warn(`${this.subject} has lost its partitions: ${loss}${advice}`);
    }
    // Without the permission to renew, each further membership would be lost too.
    if (this.#refusedRenewal) this.#end(this.#refusal(this.#refusedRenewal), loss);
    else this.#stop(loss);
  }

  command(): Command {
    const { pool, partitions, id } = this.settings;
    const member = [pool, id, "SESSION", this.#session!.id, this.#session!.secret];
    if (this.#state === State.Creating) {
      this.#command = ["POOL.CREATE", pool, "PARTITIONS", partitions, "DELETIONS", this.#deletions];
    } else if (this.#state === State.Joining) {
      this.#command = ["POOL.JOIN", ...member, ...this.#joinOptions()];
    } else {
      this.#command = ["POOL.SYNC", ...member, "BASIC", ...this.#report(this.#membership!)];
    }
    return this.#command;
  }

  handle(command: Command, reply: Reply): boolean {
    if (command !== this.#command) return true; // the state has changed meanwhile
    if (isNodeError(reply)) return false;
    // The cluster has stored this reply, and would give it again for the same request number.
    if (this.#state === State.Joining) this.#joins++;
    const incarnation = text(reply, "incarnation");
    if (this.#state === State.Member && list(reply, "owned")) this.#onSynced(reply);
    else if (this.#state === State.Joining && incarnation) this.#onJoined(incarnation, reply);
    else if (this.#state === State.Creating && incarnation) this.#ask(State.Joining);
    else this.#onError(asError(reply));
    return true;
  }

  repeat(command: Command): void {
    if (command === this.#command) this.engine.opens.submit(this);
  }

  onPush(): void {
    this.#sync();
  }

  resubscribe(): void {
    this.#sync();
  }

  #joinOptions(): (string | number)[] {
    const [{ address }, former] = [this.settings, this.assignment?.session];
    return [
      ...(address ? ["ADDRESS", address] : []),
      // All work of the former membership has ended, but its session may still be open.
      ...(former ? ["TAKEOVER", former.id, former.secret] : []),
      ...["STARTING", "REQUEST", this.#joins + 1],
      ...(this.#joins > 0 ? ["LOW", this.#joins] : []),
    ];
  }

  /** Returns the worker's state, unless the cluster has it. */
  #report(membership: Membership): (string | number)[] {
    const { problem } = this.#health;
    if (membership.start === "due" && problem === "" && now() >= membership.startAt) {
      membership.start = "reported";
    }
    const words = [
      ...(membership.start === "due" ? [] : ["STARTED"]),
      ...(this.isLeaving ? ["LEAVING"] : []),
      ...(problem ? ["UNHEALTHY", problem] : []),
      ...membership.assignment.report(),
    ];
    const text = words.join(" ");
    if (text !== membership.report.text) {
      membership.report = { number: membership.report.number + 1, text, isAnswered: false };
    }
    return membership.report.isAnswered ? [] : ["REPORT", membership.report.number, ...words];
  }

  #onJoined(incarnation: string, reply: Reply): void {
    const { pool, partitions } = this.settings;
    if ((this.#incarnation ||= incarnation) !== incarnation) return this.#end(this.#deleted());
    const mismatch = otherCount(pool, partitions, reply);
    if (mismatch) return this.#end(mismatch);
    inform(`${this.subject} has joined`);
    const session = this.#session!;
    this.#membership = {
      assignment: new Assignment(this.engine, this, session, () => this.#onWorkChanged()),
      startAt: now() + Number(integer(reply, "start_ms") ?? 0),
      start: "due",
      report: { number: 0, text: "", isAnswered: true },
      isWaitingForShare: false,
    };
    this.#slowJoin.set(Infinity);
    this.#ask(State.Member);
    this.engine.opens.follow(`sync ${pool}`, this);
    session.beginWork();
  }

  #onSynced(reply: Reply): void {
    const membership = this.#membership!;
    [this.#hasSynced, this.#failures, this.#lastRefusal] = [true, 0, ""];
    this.#giveUpAt = Infinity;
    membership.report.isAnswered = true;
    if (membership.start === "reported") membership.start = "answered";
    const state = text(reply, "state");
    if (state === "left") return this.#end(this.#evicted());
    if (state === "leaving") {
      this.#error ??= this.#evicted();
      this.isLeaving = true;
      // With a warm-up, each partition is served until its next owner is ready.
      if (integer(reply, "warmup_ms") === 0) membership.assignment.moveAllSoon();
    }
    const waitMs = integer(reply, "wait_ms") ?? 0;
    if (waitMs > 0 && !membership.isWaitingForShare) {
      inform(`${this.subject} must wait ${waitMs} ms for its share, because others have failed`);
    }
    membership.isWaitingForShare = waitMs > 0;
    const willStart = membership.start === "due" && this.#health.problem === "";
    this.#timer.set(Math.min(now() + SILENCE_MS, willStart ? membership.startAt : Infinity));
    membership.assignment.apply(reply);
  }

  #onError(error: ReplyError): void {
    const { code } = error;
    const deletions = code === "CONFLICT" ? detail(error, "current") : undefined;
    if (code === "NOSESSION") {
      this.#session?.lose("its session has ended");
    } else if (code === "NOWORKER") {
      this.#end(this.#evicted());
    } else if (code === "NOPOOL" && this.#incarnation) {
      // A pool can be deleted as soon as its last worker has left.
      this.#end(this.isLeaving ? undefined : this.#deleted(), "its pool was deleted");
    } else if (code === "NOPOOL" || (deletions && this.#state === State.Creating)) {
      this.#deletions = deletions ?? this.#deletions;
      this.#ask(State.Creating);
    } else if (code === "POOLEXISTS" && this.#state === State.Creating) {
      this.#ask(State.Joining); // the join compares the partitions
    } else if (code === "CANCELLED") {
      this.#pause();
    } else {
      this.#onRefused(error);
    }
  }

  /** It warns once of each kind of refusal. */
  #onRefused(error: ReplyError): void {
    const { code } = error;
    const isBusy = code === "WORKERBUSY";
    if (!this.#hasSynced && !isBusy && !LIMIT_CODES.includes(code)) {
      return this.#end(this.#refusal(error));
    }
    if (code !== this.#lastRefusal) {
      // The node's text for an ID in use advises a takeover, which a program cannot ask for.
      const inUse = `its ID is in use until that process leaves or its TTL ends; ${ONE_PROCESS}`;
      const action = this.#state === State.Member ? "report" : "join";
      warn(`${this.subject} cannot ${action} yet: ${isBusy ? inUse : error.text}`);
    }
    this.#lastRefusal = code;
    this.#pause();
    if (this.isLeaving && this.assignment) this.#onLeaveRefused(this.assignment);
  }

  /** The renewals may still succeed, so nothing else would end the worker. */
  #onLeaveRefused(assignment: Assignment): void {
    this.#giveUpAt = Math.min(this.#giveUpAt, now() + REFUSED_MS);
    if (now() < this.#giveUpAt) return;
    assignment.moveAll();
    if (!assignment.hasWork) this.#end();
  }

  #onWorkChanged(): void {
    if (this.#state === State.Stopping && !this.assignment?.hasWork) this.#closeSession();
    else this.#sync();
  }

  #onTimer(): void {
    if (this.#state === State.Opening) {
      this.#session = new Session(this.engine, this, this.settings.ttlMs);
    } else if (this.#state === State.Stopping) {
      const message = `the work of ${this.subject} still runs ${STUCK_MS} ms after its loss`;
      [this.#error, this.isLeaving] = [new CoorddError(`${message}; end the process`), true];
      this.#settleRun();
    } else {
      this.engine.opens.submit(this);
    }
  }

  #sync(): void {
    if (this.#state === State.Member) this.engine.opens.submit(this);
  }

  #pause(): void {
    this.#timer.set(now() + pauseAfter(++this.#failures));
  }

  #ask(state: State): void {
    this.#change(state);
    this.engine.opens.submit(this);
  }

  /** Leaves the request and the timer of the former state. */
  #change(state: State): void {
    if (this.#state === State.Member) this.engine.opens.unfollow(`sync ${this.settings.pool}`);
    [this.#state, this.#command] = [state, undefined];
    this.#timer.set(Infinity);
    this.engine.opens.withdraw(this);
  }

  /** Ends the worker without a hand-over. */
  #end(error?: CoorddError, reason = "its worker is no member of the pool any more"): void {
    this.isLeaving = true;
    if (this.#state >= State.Stopping) return;
    this.#error ??= error;
    this.#stop(reason);
  }

  /** Ends the membership, or the attempt to join. */
  #stop(reason: string): void {
    this.#change(State.Stopping);
    this.#timer.set(now() + STUCK_MS);
    this.#session?.lose(reason);
    this.assignment?.loseAll(reason);
    this.#onWorkChanged();
  }

  /** The close frees the partitions, so it must follow the end of all work. */
  #closeSession(): void {
    const session = this.#session;
    this.#session = undefined;
    this.assignment?.partitions.clear(); // frees their states
    this.#change(this.isLeaving ? State.Closing : State.Opening);
    if (this.isLeaving && session?.id) return release(this.engine, session, () => this.#finish());
    session?.close();
    if (this.isLeaving) return this.#finish();
    this.#slowJoin.set(now() + SLOW_JOIN_MS);
    this.#pause();
  }

  #finish(): void {
    this.#change(State.Ended);
    inform(`${this.subject} has left`);
    this.#settleRun();
  }

  #settleRun(): void {
    if (this.#hasSettled) return;
    this.#hasSettled = true;
    this.#health.stop();
    this.#slowJoin.stop();
    this.engine.remove(this);
    this.settle(this.#error);
    this.#settled.wake();
  }

  #refusal(error: ReplyError): CoorddError {
    return refusal(`run ${this.subject}`, error);
  }

  /** Returns nothing if the worker has asked to leave. */
  #evicted(): CoorddError | undefined {
    return this.isLeaving ? undefined : new LockLostError(`${this.subject} was evicted`);
  }

  #deleted(): CoorddError {
    return new MisconfiguredError(`pool "${this.settings.pool}" was deleted`);
  }
}
