/** Throws unless `options` is an object whose defined properties have the names in `types`. */
export function checkOptions(options: unknown, types: Record<string, string>): void {
  if (typeof options !== "object" || options === null) {
    throw new TypeError(`the options must be an object with ${Object.keys(types).join(", ")}`);
  }
  for (const [name, value] of Object.entries(options)) {
    const type = types[name];
    if (value !== undefined && !type?.includes(typeof value)) {
      throw new TypeError(type ? `${name} must be of type ${type}` : `unknown option ${name}`);
    }
  }
}

/** Returns `value` if it is a number from `min` to `max`, and throws otherwise. */
export function inRange(name: string, value: unknown, min: number, max: number): number {
  if (typeof value !== "number") throw new TypeError(`${name} must be a number`);
  if (value >= min && value <= max) return value;
  throw new RangeError(`${name} must be from ${min} to ${max}, not ${value}`);
}

/** Throws unless `value` is an integer from `min` to `max`. */
export function checkCount(name: string, value: unknown, max: number, min = 1): number {
  if (Number.isInteger(inRange(name, value, min, max))) return value as number;
  throw new RangeError(`${name} must be an integer`);
}

/** Returns `value` if it is a string of `min` to `max` bytes, and throws otherwise. */
export function checkBytes(name: string, value: unknown, min: number, max: number): string {
  if (typeof value !== "string") throw new TypeError(`${name} must be a string`);
  inRange(`the length of ${name} in bytes`, Buffer.byteLength(value), min, max);
  return value;
}

export function checkWork(work: unknown): void {
  if (typeof work !== "function") throw new TypeError("work must be a function");
}
