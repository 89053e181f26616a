import { inspect } from "node:util";

import type { Claim } from "./claims.js";
import type { CoorddError } from "./errors.js";
import { now } from "./time.js";
import type { LockEvent } from "./types.js";
import { warn } from "./warn.js";

type Hook = (event: LockEvent) => unknown;

/** Calls the hook of a Locker. */
export class Events {
  private constructor(private readonly hook: Hook) {}

  static of(hook: Hook | undefined): Events | undefined {
    return hook && new Events(hook);
  }

  /** The hook runs after the engine's step, so it may fail, or call the Locker. */
  report(kind: LockEvent["kind"], claim: Claim, since: number, error?: CoorddError): void {
    claim.context?.runInAsyncScope(() => {
      Promise.resolve({ kind, names: claim.names, ms: now() - since, error })
        .then(this.hook)
        .catch((error: unknown) => warn(`onEvent has failed: ${inspect(error)}`));
    });
  }
}
