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

export function encode(commands: Command[]): string {
  let text = "";
  for (const command of commands) {
    text += `*${command.length}\r\n`;
    for (const word of command) text += `$${Buffer.byteLength(`${word}`)}\r\n${word}\r\n`;
  }
  return text;
}

/** Splits the bytes of one connection into the replies and pushes of RESP3. */
export class Reader {
  /** Each character is one byte. */
  #input = "";
  #position = 0;

  /** Yields the messages that `data` completes. It throws a NodeRefused for any other protocol. */
  *feed(data: Buffer): Generator<Reply> {
    this.#input += data.toString("latin1");
    let start = (this.#position = 0);
    for (let message; (message = this.#parse(0)) !== undefined; start = this.#position) {
      yield message;
    }
    this.#input = this.#input.slice(start);
    if (this.#input.length > MAX_BYTES) {
      throw new NodeRefused(`a reply has more than ${MAX_BYTES} bytes`);
    }
  }

  /** Returns undefined if the value is incomplete. */
  #parse(depth: number): Reply | undefined {
    const kind = this.#input[this.#position];
    if (kind === undefined) return undefined;
    if (!"$:%*~>=-_+,#(".includes(kind) || depth > MAX_DEPTH) refuse();
    const end = this.#input.indexOf("\r\n", this.#position);
    if (end < 0) return undefined;
    const line = this.#input.slice(this.#position + 1, end);
    this.#position = end + 2;
    if (kind === "-") return new ReplyError(decode(line));
    if (kind === "_") return null;
    if ("+,#(".includes(kind)) return decode(line);
    if (!/^-?\d{1,20}$/.test(line)) refuse();
    if (kind === ":") return line.length < 16 ? Number(line) : BigInt(line);
    const size = Number(line);
    if (size === -1) return null;
    if (size < 0 || size > MAX_BYTES) refuse();
    if (kind === "$" || kind === "=") return this.#parseString(size, kind === "=" ? 4 : 0);
    const items: Reply[] = [];
    while (items.length < (kind === "%" ? 2 * size : size)) {
      const item = this.#parse(depth + 1);
      if (item === undefined) return undefined;
      items.push(item);
    }
    if (kind !== "%") return kind === ">" ? new Push(items) : items;
    const map = new Map<Reply, Reply>();
    for (let i = 0; i < items.length; i += 2) map.set(items[i] ?? null, items[i + 1] ?? null);
    return map;
  }

  /** A verbatim string begins with four bytes that name its format. */
  #parseString(size: number, skipped: number): string | undefined {
    const start = this.#position;
    this.#position += size + 2;
    if (this.#position > this.#input.length) return undefined;
    return decode(this.#input.slice(start + skipped, start + size));
  }
}

function decode(bytes: string): string {
  return /[\x80-\xff]/.test(bytes) ? Buffer.from(bytes, "latin1").toString() : bytes;
}

function refuse(): never {
  throw new NodeRefused("this is not the Redis port of coordd");
}
