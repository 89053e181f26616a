import { once } from "node:events";
import net from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import tls from "node:tls";

/** A reply that is never sent. As on a real connection, it holds up the later ones. */
export const SILENCE = new Promise(() => {});

/**
 * A server with just enough of coordd's protocol to grant every lock. `answers` replaces the reply
 * to a command with a function of its arguments; a result of undefined keeps the usual reply.
 */
export class FakeNode {
  commands = [];
  sockets = new Set();
  info = "cluster_id:one\r\n";
  #ttls = [];

  static async start(t, answers = {}, tlsOptions = undefined) {
    const node = new FakeNode();
    node.answers = answers;
    const serve = (socket) => node.#serve(socket);
    const server = tlsOptions ? tls.createServer(tlsOptions, serve) : net.createServer(serve);
    await once(server.listen(0, "127.0.0.1"), "listening");
    node.port = server.address().port;
    node.address = `127.0.0.1:${node.port}`;
    t.after(() => {
      server.close();
      node.disconnect();
    });
    return node;
  }

  /** How many sessions were opened. */
  get sessions() {
    return this.#ttls.length;
  }

  /** Returns the arguments of each command of that name so far. */
  received(name) {
    return this.commands.filter(([first]) => first === name).map((command) => command.slice(1));
  }

  /** Pushes the grant for a waiter to every connection. */
  grant(waiter) {
    const items = ["granted", "a", waiter, { token: 7n }].map(encode).join("");
    for (const socket of this.sockets) socket.write(`>4\r\n${items}`);
  }

  disconnect() {
    for (const socket of this.sockets) socket.destroy();
  }

  #serve(socket) {
    let input = "";
    let replies = Promise.resolve();
    this.sockets.add(socket);
    socket.on("error", () => {}).on("close", () => this.sockets.delete(socket));
    socket
      .setNoDelay()
      .setEncoding("utf8")
      .on("data", (data) => {
        input += data;
        for (;;) {
          const count = Number(/^\*(\d+)\r\n/.exec(input)?.[1]);
          const lines = input.split("\r\n", 2 * count + 2);
          if (!(lines.length === 2 * count + 2)) return;
          input = input.slice(lines.slice(0, -1).join("\r\n").length + 2);
          const [name, ...args] = lines.slice(1, -1).filter((_, i) => i % 2 === 1);
          this.commands.push([name.toUpperCase(), ...args]);
          const reply = this.#answer(name.toUpperCase(), args, socket);
          replies = replies.then(async () => socket.write(encode(await reply)));
        }
      });
  }

  async #answer(name, args, socket) {
    const special = await this.answers[name]?.(args, socket);
    if (special !== undefined) return special;
    const lease = (id) => ({ now_ms: 1000n, deadline_ms: 1000n + this.#ttls[id] });
    switch (name) {
      case "INFO":
        return this.info;
      case "SESSION.OPEN": {
        const id = this.#ttls.push(BigInt(args[1])) - 1;
        return { session: `${id}`, secret: "secret", ...lease(id) };
      }
      case "SESSION.RENEW":
        return { ...lease(args[0]), losses_total: 0n };
      case "LOCK.ACQUIRE":
      case "LOCK.MACQUIRE":
      case "SEMAPHORE.ACQUIRE":
      case "LOCK.AWAIT":
        return {
          token: 7n,
          waiter: "7-0",
          ...(/\b(TICK|PERIOD)\b/.test(args) && { began_ms: 5n }),
        };
      case "LOCK.INFO":
        return { state: "free" };
      case "AUTH":
      case "HELLO":
      case "CLIENT":
      case "SESSION.CLOSE":
      case "JOB.DONE":
        return "OK";
      default:
        return new Error(`ERR unknown command '${name}'`);
    }
  }
}

function encode(value) {
  if (Buffer.isBuffer(value)) return value;
  if (value instanceof Error) return `-${value.message}\r\n`;
  if (typeof value === "bigint") return `:${value}\r\n`;
  if (typeof value === "string") return `$${Buffer.byteLength(value)}\r\n${value}\r\n`;
  if (Array.isArray(value)) return `*${value.length}\r\n${value.map(encode).join("")}`;
  const items = Object.entries(value).flat();
  return `%${items.length / 2}\r\n${items.map(encode).join("")}`;
}

/** Resolves when `condition` holds. The test's timeout bounds it. */
export async function until(condition) {
  while (!condition()) await sleep(5);
}

/** Returns an answer that gives each of `replies` once, and the usual reply afterwards. */
export function inTurn(...replies) {
  return () => replies.shift();
}
