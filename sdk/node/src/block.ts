import type { Call } from "./call.js";
import type { Claim, Run } from "./claims.js";
import type { Engine } from "./engine.js";
import { LockLostError } from "./errors.js";
import { EarlyMark, Job } from "./job.js";
import { release } from "./release.js";
import { describe } from "./replies.js";
import type { Command } from "./resp.js";
import type { Owner, Session } from "./session.js";
import { exactNow, now } from "./time.js";
import { warn } from "./warn.js";

enum State {
  /** The work runs, even if the lock is lost. */
  Running,
  /** The caller waits for the close of the session. */
  Closing,
  Ended,
}

/** A granted lock, from the start of its work until its release. */
export class Block implements Call, Owner {
  readonly keepsProcessAlive = true;
  /** Tells the work of a loss. */
  onLoss: (() => void) | undefined;
  #state = State.Running;
  #loss: LockLostError | undefined;
  #earlyMark: EarlyMark | undefined;
  readonly #began = now();

  /** Takes the session over from the acquire. */
  constructor(
    private readonly engine: Engine,
    readonly claim: Claim,
    private readonly session: Session,
    readonly token: bigint,
    private readonly beganMs: number,
  ) {
    engine.add(this);
    session.owner = this;
    session.beginWork();
  }

  /** Returns the loss, if there is one by now or by the end of the work. */
  loss(time?: number): LockLostError | undefined {
    if (this.#state === State.Running && this.session.isLost(time)) {
      this.#loss ??= new LockLostError(`${this.#subject} was lost: ${this.session.loss}`);
    }
    return this.#loss;
  }

  /** Returns why the lock is not held, or nothing if it is. */
  whyNotHeld(time?: number): LockLostError | undefined {
    if (this.#state === State.Running || this.#loss) return this.loss(time);
    return new LockLostError(`${this.#subject} was released, because its work has ended`);
  }

  /** Throws unless the lock is safe for `ms` more. */
  check(ms: number): void {
    const time = exactNow();
    const error = this.whyNotHeld(time);
    if (error) throw error;
    const left = Math.floor(this.session.deadline - time);
    if (ms > 0 && left <= ms) {
      throw new LockLostError(`${this.#subject} is safe for only ${left} ms more`);
    }
  }

  /** Marks the run of a job whose work goes on. Only the first call has an effect. */
  markEarly(): void {
    const [{ engine }, { run }] = [this, this.claim];
    if (!run || this.#earlyMark || this.#state !== State.Running) return;
    engine.loop.run(() => (this.#earlyMark = new EarlyMark(engine, this.#mark(run))));
    engine.loop.flush(); // now, because the rest of the work may block the event loop, or crash
  }

  /**
   * Releases the lock after the work has ended, and calls `then` within 2 s. A job that has
   * succeeded or has called `done` is marked first, which can take one TTL.
   */
  close(hasSucceeded: boolean, then: () => void): void {
    // Only the work may have noticed the loss so far, and then it is not yet reported.
    if (this.#loss) this.session.lose(this.session.loss);
    else this.engine.events?.report("released", this.claim, this.#began);
    this.#state = State.Closing;
    const end = () => {
      this.#state = State.Ended;
      this.engine.remove(this);
      then();
    };
    const { run } = this.claim;
    this.#earlyMark?.end();
    hasSucceeded ||= this.#earlyMark !== undefined;
    if (!run || !hasSucceeded) return release(this.engine, this.session, end);
    new Job(this.engine, this.session, this.#mark(run), this.#earlyMark, end);
  }

  onLost(): void {
    const loss = this.loss()!;
    warn(loss.message);
    this.engine.events?.report("lost", this.claim, this.#began, loss);
    this.onLoss?.();
  }

  #mark(run: Run): Command {
    const { id, secret } = this.session;
    const began = run.calledAt === undefined ? [] : ["BEGAN", this.beganMs];
    const owner = ["SESSION", id, secret, "OWNER", "hold"];
    return ["JOB.DONE", this.claim.names[0]!, String(this.token), ...run.words, ...began, ...owner];
  }

  get #subject(): string {
    return describe(this.claim.names);
  }
}
