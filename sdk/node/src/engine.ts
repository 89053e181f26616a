import type { Call } from "./call.js";
import { CoorddError, MisconfiguredError } from "./errors.js";
import type { Events } from "./events.js";
import { NodeError } from "./failures.js";
import type { Connector, ConnectorHost } from "./link.js";
import { Loop } from "./loop.js";
import { Pipeline } from "./pipeline.js";
import type { Request } from "./queues.js";
import { warn } from "./warn.js";

/** The pipelines and the running calls of a Locker. */
export class Engine implements ConnectorHost {
  readonly loop: Loop = new Loop(this);
  readonly renewals: Pipeline;
  /** The first pipeline for acquires, which also carries all opens and reads. */
  readonly opens: Pipeline;
  /** The IDs by which the cluster names the holders of this Locker. */
  readonly ownIds = new Set<string>();
  isClosed = false;
  readonly #connector: Connector;
  readonly #pipelines: Pipeline[];
  readonly #calls = new Set<Call>();
  #needingRenewals = 0;
  #keepingProcessAlive = 0;
  #closed: Promise<void> | undefined;
  /** The calls that delay the close, with the functions that report their end. */
  readonly #awaited = new Map<Call, () => void>();

  constructor(
    newConnector: (host: ConnectorHost) => Connector,
    readonly events: Events | undefined,
  ) {
    this.#connector = newConnector(this);
    this.renewals = new Pipeline(this, this.#connector, true);
    this.opens = new Pipeline(this, this.#connector, false);
    this.#pipelines = [this.renewals, this.opens];
  }

  /** Returns a copy, because a call that is told something may end, or start another. */
  get calls(): Call[] {
    return [...this.#calls];
  }

  add(call: Call): void {
    this.#calls.add(call);
    this.#count(call, 1);
  }

  remove(call: Call): void {
    if (!this.#calls.delete(call)) return;
    this.#count(call, -1);
    this.#awaited.get(call)?.();
    this.#awaited.delete(call);
  }

  needsRenewals(): boolean {
    return this.#needingRenewals > 0;
  }

  keepsProcessAlive(): boolean {
    return this.#keepingProcessAlive > 0;
  }

  /** A Locker takes on no session that it could not keep. */
  mayOpen(): boolean {
    return !this.renewals.hasBacklogOfRenewals();
  }

  /** Reports whether a request is still unsent only because of the Locker's other requests. */
  isBehindBacklog(pipeline: Pipeline, request: Request): boolean {
    const since = pipeline.queuedAt(request);
    if (since === undefined) return false;
    const isHeldBack = request.queue === "opens" && !this.mayOpen();
    return pipeline.hasWorkedSince(since) || (isHeldBack && this.renewals.hasWorkedSince(since));
  }

  /** Returns a pipeline for acquires that has room for another subscription. */
  pipelineWithRoom(): Pipeline {
    let pipeline = this.#pipelines.find((one) => !one.renews && !one.isFull());
    if (!pipeline) this.#pipelines.push((pipeline = new Pipeline(this, this.#connector, false)));
    return pipeline;
  }

  flush(): void {
    // A batch that is answered at once can make further requests due on any pipeline.
    while (this.#pipelines.some((pipeline) => pipeline.flush()));
  }

  reconnectNow(): void {
    for (const pipeline of this.#pipelines) pipeline.endPause();
  }

  onRenewalsConnected(): void {
    for (const call of this.calls) call.onRenewalsConnected?.();
  }

  onClusterChanged(): void {
    for (const call of this.calls) call.onClusterChanged?.();
  }

  onRefused({ message }: NodeError): void {
    for (const call of this.calls) {
      call.fail?.(new MisconfiguredError(`check the addresses, the login and TLS: ${message}`));
    }
  }

  /** Gives an unexpected error to the calls, and begins again with new connections. */
  recover(cause: unknown): void {
    const message = `unexpected error in the package coordd: ${String(cause)}`;
    warn(message);
    for (const call of this.calls) call.fail?.(new CoorddError(message, { cause }));
    for (const pipeline of this.#pipelines) pipeline.reset(new NodeError(message));
  }

  /** Tells the calls, and resolves when those that delay the close have ended. */
  close(): Promise<void> {
    return (this.#closed ??= this.#close());
  }

  async #close(): Promise<void> {
    this.isClosed = true;
    this.loop.run(() => this.calls.forEach((call) => call.onLockerClosed?.()));
    const end = (call: Call) => new Promise<void>((resolve) => this.#awaited.set(call, resolve));
    await Promise.all(this.calls.filter((call) => call.delaysClose).map(end));
  }

  #count(call: Call, change: number): void {
    if (call.needsRenewals) this.#needingRenewals += change;
    if (call.keepsProcessAlive) this.#keepingProcessAlive += change;
  }
}
