/** Reports what no caller is told, in the way that Node.js lets a program show or filter. */
export function warn(message: string): void {
  process.emitWarning(message, "CoorddWarning");
}
