import { hostname } from "node:os";
import { basename, isAbsolute } from "node:path";

import { CoorddError, LockerClosedError, MisconfiguredError } from "./errors.js";
import type { Events } from "./events.js";
import { NodeError } from "./failures.js";
import type { Hold } from "./hold.js";
import { Loop } from "./loop.js";
import { Nodes } from "./nodes.js";
import { type Channel, Pipeline } from "./pipeline.js";
import type { Query } from "./query.js";
import type { Session } from "./session.js";
import type { Settings } from "./settings.js";
import { warn } from "./warn.js";

/** The connections, holds and sessions of a Locker. */
export class Engine {
  readonly clientName = clientName();
  readonly loop = new Loop(this);
  readonly renewals: Channel;
  /** The first pipeline for acquires, which also carries all opens and queries. */
  readonly opens: Channel;
  readonly holds = new Set<Hold>();
  readonly queries = new Set<Query>();
  readonly sessions = new Set<Session>();
  isClosed = false;
  readonly #acquires: Channel[];
  readonly #newPipeline: (renews: boolean) => Channel;
  #closed: Promise<void> | undefined;

  constructor(
    cluster: Settings | Channel,
    readonly events: Events | undefined,
  ) {
    if ("submit" in cluster) {
      this.#newPipeline = () => cluster;
    } else {
      const nodes = new Nodes(this.loop, cluster, () => {
        for (const one of this.sessions) one.lose("the client has moved to another cluster");
      });
      this.#newPipeline = (renews) => new Pipeline(this, nodes, renews);
    }
    this.renewals = this.#newPipeline(true);
    this.opens = this.#newPipeline(false);
    this.#acquires = [this.opens];
  }

  isBusy(): boolean {
    return this.holds.size + this.sessions.size > 0;
  }

  /** A release that is still repeated ends with the process. */
  keepsProcessAlive(): boolean {
    return this.holds.size + this.queries.size > 0;
  }

  pipelineForWait(): Channel {
    let pipeline = this.#acquires.find((one) => !one.isFull());
    if (!pipeline) this.#acquires.push((pipeline = this.#newPipeline(false)));
    return pipeline;
  }

  flush(): void {
    this.renewals.flush();
    for (const pipeline of this.#acquires) pipeline.flush();
  }

  onRenewalsConnected(): void {
    for (const hold of this.holds) hold.tryToEnter();
  }

  onRefused({ message }: NodeError): void {
    for (const call of [...this.holds, ...this.queries]) {
      call.fail(new MisconfiguredError(`check the addresses, the login and TLS: ${message}`));
    }
  }

  /** Gives an unexpected error to the waiting callers. Running work keeps its locks. */
  recover(cause: unknown): void {
    const message = `unexpected error in the package coordd: ${String(cause)}`;
    warn(message);
    for (const call of [...this.holds, ...this.queries]) {
      call.fail(new CoorddError(message, { cause }));
    }
    for (const pipeline of [this.renewals, ...this.#acquires]) {
      pipeline.reset(new NodeError(message));
    }
  }

  /** Ends the calls that wait, and resolves when their sessions are closed. */
  close(): Promise<void> {
    return (this.#closed ??= this.#close());
  }

  async #close(): Promise<void> {
    this.isClosed = true;
    const waiting = [...this.holds].filter((hold) => hold.endsAtClose());
    const ended = Promise.all(waiting.map((hold) => hold.nextWake()));
    this.loop.run(() => {
      for (const call of [...waiting, ...this.queries]) call.fail(closedError());
    });
    await ended;
    // The flush that closes the connections runs first.
    await new Promise<void>((resolve) => this.loop.afterReads(resolve));
  }
}

export function closedError(): LockerClosedError {
  return new LockerClosedError("the Locker is closed");
}

function clientName(): string {
  // Without a script, as with --eval, argv[1] is an arbitrary argument.
  const script = process.argv[1] ?? "";
  const program = basename(isAbsolute(script) ? script : process.execPath);
  return `${hostname()}[${process.pid}] ${program}`.replace(/[^ -~]/gu, "-").slice(0, 256);
}
