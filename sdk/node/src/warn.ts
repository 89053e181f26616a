import { debuglog } from "node:util";

const log = debuglog("coordd");

/** Reports what no caller is told, in the way that Node.js lets a program show or filter. */
export function warn(message: string): void {
  process.emitWarning(message, "CoorddWarning");
}

/** Reports a normal event on standard error, if the process has `NODE_DEBUG=coordd`. */
export function inform(message: string): void {
  log("%s", message);
}
