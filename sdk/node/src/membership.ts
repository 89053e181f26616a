import type { Engine } from "./engine.js";
import { type CoorddError, LockLostError, MisconfiguredError } from "./errors.js";
import { type Loop, Timer } from "./loop.js";
import { OwnedPartition, type PartitionHost } from "./partition.js";
import type { Subscriber } from "./pipeline.js";
import type { PartitionWork } from "./pool-types.js";
import { asError, isNodeError, LIMIT_CODES, list, refusal, text } from "./replies.js";
import type { Command, Reply, ReplyError } from "./resp.js";
import type { Owner, Session } from "./session.js";
import { now, pauseAfter } from "./time.js";
import { warn } from "./warn.js";

/** After this much silence the worker reads its assignment, which finds a node that has stopped. */
const SILENCE_MS = 5000;
/** Starting thousands of functions in one turn of the event loop would delay the renewals. */
const STARTS_PER_TURN = 128;

/** What a membership needs from its worker. */
export interface MembershipHost {
  readonly pool: string;
  readonly id: string;
  readonly subject: string;
  readonly work: PartitionWork | undefined;
  readonly isLeaving: boolean;
  /** It has had an assignment, so its settings were right, and a refusal may be temporary. */
  hasSynced: boolean;
  /** Why the worker is unhealthy, "" if it is healthy, and undefined if that is not known. */
  readonly problem: string | undefined;
  /** Its partitions were told to stop. An error means that the worker must not join again. */
  onMembershipEnded(error: CoorddError | undefined): void;
  /** It has ended, and all its work has returned. */
  onWorkReturned(): void;
}

/** A worker's time in its pool with one session. It obeys the assignment, and reports its state. */
export class Membership implements Owner, Subscriber, PartitionHost {
  readonly queue = "pools";
  readonly loop: Loop;
  /** A partition stays until its work has stopped, and the assignment no longer has its token. */
  readonly partitions = new Map<number, OwnedPartition>();
  #hasEnded = false;
  #isWaitingForWork = false;
  /** The error with which the worker fails when this membership ends. */
  #eviction: CoorddError | undefined;
  #refusedRenewal: CoorddError | undefined;
  #mayStart = false;
  #hasStarted = false;
  #hasNews = false;
  #report = { number: 0, text: "" };
  #refusals = 0;
  #starts = 0;
  #turn = Promise.resolve();
  readonly #timer: Timer;
  readonly #startTimer: Timer;

  /** Takes the session over from the join, whose reply had `startMs`. */
  constructor(
    private readonly engine: Engine,
    private readonly host: MembershipHost,
    readonly session: Session,
    startMs: number,
  ) {
    this.loop = engine.loop;
    this.#timer = new Timer(this.loop, () => this.#sync());
    this.#startTimer = this.loop.after(startMs, () => {
      this.#mayStart = true;
      this.report();
    });
    session.owner = this;
    session.beginWork();
    engine.opens.follow(`sync ${host.pool}`, this);
    if (host.problem) this.report();
    else this.#sync();
  }

  /** Sends the worker's state, because that has changed. */
  report(): void {
    this.#hasNews = true;
    this.#sync();
  }

  turnToStart(): Promise<void> {
    if (this.#starts++ % STARTS_PER_TURN === 0) {
      this.#turn = this.#turn.then(() => new Promise((resolve) => this.loop.afterReads(resolve)));
    }
    return this.#turn;
  }

  onPartitionChanged(): void {
    if (this.#hasEnded) this.#checkWork();
    else this.report();
  }

  onRenewed(): void {
    this.#refusedRenewal = undefined;
  }

  onRenewalRefused(error: ReplyError): void {
    if (error.code !== "NOPERM") return;
    this.#refusedRenewal = refusal(`run ${this.host.subject}`, error);
  }

  onLost(): void {
    if (this.#hasEnded) return;
    warn(`${this.host.subject} has lost its partitions: ${this.session.loss}`);
    this.#end(this.session.loss, this.#eviction ?? this.#refusedRenewal);
  }

  command(): Command {
    const { host, session } = this;
    const command: Command = ["POOL.SYNC", host.pool, host.id];
    command.push("SESSION", session.id, session.secret, "BASIC");
    if (!this.#hasNews) return command;
    this.#hasNews = false;
    const state = this.#state();
    const text = state.join(" ");
    if (text !== this.#report.text) this.#report = { number: this.#report.number + 1, text };
    return this.#report.number > 0
      ? [...command, "REPORT", this.#report.number, ...state]
      : command;
  }

  handle(command: Command, reply: Reply): boolean {
    if (this.#hasEnded) return true;
    if (isNodeError(reply)) return false;
    if (list(reply, "owned")) this.#onAssignment(reply);
    else this.#onRefused(command, asError(reply));
    return true;
  }

  repeat(command: Command): void {
    this.#hasNews ||= isReport(command);
    this.#sync();
  }

  onPush(): void {
    this.#sync();
  }

  resubscribe(): void {
    this.#sync();
  }

  #sync(): void {
    if (!this.#hasEnded) this.engine.opens.submit(this);
  }

  #state(): (string | number)[] {
    const { problem, isLeaving } = this.host;
    const released: (string | number)[] = [];
    let failing = 0;
    for (const partition of this.partitions.values()) {
      if (partition.hasStopped) released.push(partition.number, String(partition.token));
      if (partition.isFailing) failing++;
    }
    this.#hasStarted ||= this.#mayStart && problem === "";
    return [
      ...(this.#hasStarted ? ["STARTED"] : []),
      ...(isLeaving ? ["LEAVING"] : []),
      ...(problem ? ["UNHEALTHY", problem] : []),
      ...(failing > 0 ? ["FAILING", failing] : []),
      ...(released.length > 0 ? ["RELEASED", released.length / 2, ...released] : []),
    ];
  }

  #onAssignment(reply: Reply): void {
    [this.host.hasSynced, this.#refusals] = [true, 0];
    this.#timer.set(now() + SILENCE_MS);
    const state = text(reply, "state");
    if (state === "left") return this.#onLeft();
    if (state === "leaving") this.#noteEviction();
    const [pairs, draining] = [list(reply, "owned")!, new Set(list(reply, "draining"))];
    const owned = new Map<number, bigint>();
    for (let i = 0; i < pairs.length; i += 2) {
      owned.set(pairs[i] as number, BigInt(pairs[i + 1] as number));
    }
    let lost = 0;
    for (const [number, partition] of this.partitions) {
      if (owned.get(number) === partition.token) continue;
      if (partition.isServing()) lost++;
      partition.stop("the cluster has taken it away");
      if (partition.hasStopped) this.partitions.delete(number);
    }
    if (lost > 0) warn(`the cluster has taken ${lost} partitions from ${this.host.subject}`);
    // A further token of a partition waits until the work with the former one has stopped.
    for (const [number, token] of owned) {
      if (!this.partitions.has(number)) {
        const { pool, work } = this.host;
        this.partitions.set(number, new OwnedPartition(this, pool, number, token, work));
      }
      if (draining.has(number)) this.partitions.get(number)!.stop();
    }
  }

  #onRefused(command: Command, error: ReplyError): void {
    const { code, text } = error;
    if (code === "NOSESSION") return this.session.lose("its session has ended");
    if (code === "NOWORKER") return this.#onLeft();
    if (code === "NOPOOL") {
      // A pool can be deleted as soon as its last worker has left.
      const failure = this.host.isLeaving ? undefined : deletedError(this.host.pool);
      return this.#end("its pool was deleted", this.#eviction ?? failure);
    }
    const failure = refusal(`run ${this.host.subject}`, error);
    if (!this.host.hasSynced && !LIMIT_CODES.includes(code)) return this.#end(text, failure);
    if (this.#refusals === 0) warn(`${failure.message}; retrying`);
    this.#hasNews ||= isReport(command);
    this.#timer.set(now() + pauseAfter(++this.#refusals));
  }

  #onLeft(): void {
    this.#noteEviction();
    this.#end("its worker is no member of the pool any more", this.#eviction);
  }

  #noteEviction(): void {
    if (!this.host.isLeaving)
      this.#eviction ??= new LockLostError(`${this.host.subject} was evicted`);
  }

  #end(reason: string, error: CoorddError | undefined): void {
    this.#hasEnded = true;
    this.#timer.stop();
    this.#startTimer.stop();
    this.engine.opens.unfollow(`sync ${this.host.pool}`);
    this.engine.opens.withdraw(this);
    this.session.lose(reason);
    for (const partition of this.partitions.values()) partition.stop(reason);
    this.host.onMembershipEnded(error);
    this.#isWaitingForWork = true;
    this.#checkWork();
  }

  #checkWork(): void {
    if (!this.#isWaitingForWork) return;
    for (const [number, partition] of this.partitions) {
      if (!partition.hasStopped) return;
      this.partitions.delete(number);
    }
    this.#isWaitingForWork = false;
    this.host.onWorkReturned();
  }
}

/** A POOL.SYNC without a report has seven words. */
function isReport(command: Command): boolean {
  return command.length > 7;
}

export function deletedError(pool: string): MisconfiguredError {
  return new MisconfiguredError(`pool "${pool}" was deleted`);
}
