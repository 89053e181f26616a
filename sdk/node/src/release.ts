import type { Call } from "./call.js";
import type { Engine } from "./engine.js";
import type { Owner, Session } from "./session.js";

const RELEASE_MS = 2000;

/**
 * Closes a session, and calls `then` when that is answered, or after 2 s. A close that is still
 * repeated after that ends with the process.
 */
export function release(engine: Engine, session: Session, then?: () => void): void {
  const onClosed = () => {
    timer.stop();
    session.owner = {};
    engine.remove(call);
    then?.();
  };
  const call: Call & Owner = { keepsProcessAlive: true, delaysClose: true, onClosed };
  const timer = engine.loop.after(RELEASE_MS, onClosed);
  engine.add(call);
  session.owner = call;
  session.close();
}
