import { inspect } from "node:util";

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
  report(event: LockEvent): void {
    Promise.resolve(event)
      .then(this.hook)
      .catch((error: unknown) => warn(`onEvent has failed: ${inspect(error)}`));
  }
}
