import { NodeRefused } from "./failures.js";

export type Command = [name: string, ...args: (string | number)[]];

/** An integer is a bigint only if a number could not hold it. */
export type Reply =
  string | number | bigint | null | Reply[] | Map<Reply, Reply> | Push | ReplyError;

/** The limit of one message. The largest grant has 4 MiB of names. */
export const MAX_BYTES = 16 << 20;
export const MAX_DEPTH = 8;

/** A message that answers no request. */
export class Push {
  constructor(readonly items: Reply[]) {}
}

/** An error reply of a node. */
export class ReplyError {
  readonly code: string;

  constructor(readonly text: string) {
    this.code = text.split(" ", 1).join();
  }
}

/** Returns a reply that is a map. */
export function fields(values: Record<string, Reply>): Reply {
  return new Map<Reply, Reply>(Object.entries(values));
}

export function encode(commands: Command[]): string {
  let text = "";
  for (const command of commands) {
    text += `*${command.length}\r\n`;
    for (const word of command) text += `$${Buffer.byteLength(`${word}`)}\r\n${word}\r\n`;
  }
  return text;
}

/** An array, a map or a push whose items are still being read. */
class Aggregate {
  readonly items: Reply[] = [];

  constructor(
    readonly kind: string,
    readonly count: number,
  ) {}

  finish(): Reply {
    const { kind, items } = this;
    if (kind !== "%") return kind === ">" ? new Push(items) : items;
    const map = new Map<Reply, Reply>();
    for (let i = 0; i < items.length; i += 2) map.set(items[i] ?? null, items[i + 1] ?? null);
    return map;
  }
}

/** Splits the bytes of one connection into the replies and pushes of RESP3. */
export class Reader {
  /** Each character is one byte. */
  #input = "";
  #position = 0;
  /** Where the message began. It is negative once its first items have left the input. */
  #start = 0;
  /** They outlast a call, so that a long message is not parsed again for each of its packets. */
  readonly #open: Aggregate[] = [];

  /** Yields the messages that `data` completes. It throws a NodeRefused for any other protocol. */
  *feed(data: Buffer): Generator<Reply> {
    this.#input = this.#input.slice(this.#position) + data.toString("latin1");
    [this.#start, this.#position] = [this.#start - this.#position, 0];
    for (let message; (message = this.#message()) !== undefined; this.#start = this.#position) {
      yield message;
    }
    if (this.#input.length - this.#start > MAX_BYTES) {
      throw new NodeRefused(`a reply has more than ${MAX_BYTES} bytes`);
    }
  }

  /** Returns undefined if the message is incomplete. */
  #message(): Reply | undefined {
    for (;;) {
      const open = this.#open;
      const inner = open.at(-1);
      const value =
        inner && inner.items.length === inner.count ? open.pop()!.finish() : this.#next();
      if (value instanceof Aggregate) open.push(value);
      else if (value === undefined || open.length === 0) return value;
      else open.at(-1)!.items.push(value);
    }
  }

  /** Reads a plain value or the head of an aggregate. If it is incomplete, nothing is consumed. */
  #next(): Reply | Aggregate | undefined {
    const input = this.#input;
    const kind = input[this.#position];
    if (kind === undefined) return undefined;
    if (!"$:%*~>=-_+,#(".includes(kind) || this.#open.length > MAX_DEPTH) refuse();
    const end = input.indexOf("\r\n", this.#position);
    if (end < 0) return undefined;
    const line = input.slice(this.#position + 1, end);
    if ((kind === "$" || kind === "=") && line !== "-1") {
      const stop = end + 2 + size(line);
      if (stop + 2 > input.length) return undefined;
      this.#position = stop + 2;
      // A verbatim string begins with four bytes that name its format.
      return decode(input.slice(end + (kind === "=" ? 6 : 2), stop));
    }
    this.#position = end + 2;
    if (kind === ":") {
      if (!/^-?\d{1,20}$/.test(line)) refuse();
      return line.length < 16 ? Number(line) : BigInt(line);
    }
    if (kind === "-") return new ReplyError(decode(line));
    if ("+,#(".includes(kind)) return decode(line);
    if (kind === "_" || line === "-1") return null;
    return new Aggregate(kind, kind === "%" ? 2 * size(line) : size(line));
  }
}

function size(digits: string): number {
  let sum = digits ? 0 : NaN;
  for (let i = 0; i < digits.length; i++) {
    const digit = digits.charCodeAt(i) - 48;
    sum = digit >= 0 && digit <= 9 ? 10 * sum + digit : NaN;
  }
  return sum <= MAX_BYTES ? sum : refuse();
}

function decode(bytes: string): string {
  return /[\x80-\xff]/.test(bytes) ? Buffer.from(bytes, "latin1").toString() : bytes;
}

function refuse(): never {
  throw new NodeRefused("this is not the Redis port of coordd");
}
