import { hostname } from "node:os";
import { basename, isAbsolute } from "node:path";

import { CoorddError, MisconfiguredError } from "./errors.js";
import { NodeError } from "./failures.js";
import type { Hold } from "./hold.js";
import { Loop } from "./loop.js";
import { Nodes } from "./nodes.js";
import { Pipeline } from "./pipeline.js";
import type { Session } from "./session.js";
import type { Settings } from "./settings.js";

/** A node allows 10,000 waits on a connection, and learns of ended ones a little later. */
const MAX_WAITS = 8000;

/** The connections, holds and sessions of a Locker. */
export class Engine {
  readonly clientName = clientName();
  readonly loop = new Loop(this);
  readonly nodes: Nodes;
  readonly renewals: Pipeline;
  /** The first pipeline for acquires, which also opens all sessions. */
  readonly opens: Pipeline;
  readonly holds = new Set<Hold>();
  readonly sessions = new Set<Session>();
  readonly #acquires: Pipeline[];

  constructor(settings: Settings) {
    this.nodes = new Nodes(this.loop, settings, this.warn, () => {
      for (const session of this.sessions) session.lose("the client has moved to another cluster");
    });
    this.renewals = new Pipeline(this, true);
    this.opens = new Pipeline(this, false);
    this.#acquires = [this.opens];
  }

  readonly warn = (message: string): void => process.emitWarning(message, "CoorddWarning");

  isBusy(): boolean {
    return this.holds.size + this.sessions.size > 0;
  }

  /** A release that is still repeated ends with the process. */
  keepsProcessAlive(): boolean {
    return this.holds.size > 0;
  }

  pipelineForWait(): Pipeline {
    let pipeline = this.#acquires.find(({ waits }) => waits.size < MAX_WAITS);
    if (!pipeline) this.#acquires.push((pipeline = new Pipeline(this, false)));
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
    for (const hold of this.holds) {
      hold.fail(new MisconfiguredError(`check the addresses, the login and TLS: ${message}`));
    }
  }

  /** Gives an unexpected error to the waiting callers. Running work keeps its locks. */
  recover(cause: unknown): void {
    const message = `unexpected error in the package coordd: ${String(cause)}`;
    this.warn(message);
    for (const hold of this.holds) hold.fail(new CoorddError(message, { cause }));
    for (const pipeline of [this.renewals, ...this.#acquires]) {
      pipeline.reset(new NodeError(message));
    }
  }
}

function clientName(): string {
  // Without a script, as with --eval, argv[1] is an arbitrary argument.
  const script = process.argv[1] ?? "";
  const program = basename(isAbsolute(script) ? script : process.execPath);
  return `${hostname()}[${process.pid}] ${program}`.replace(/[^ -~]/gu, "-").slice(0, 256);
}
