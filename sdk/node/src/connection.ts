import net from "node:net";
import tls from "node:tls";

import type { Endpoint } from "./endpoint.js";
import { NodeError, NodeRefused, NodeSilent } from "./failures.js";
import type { Listener } from "./link.js";
import { type Loop, Timer } from "./loop.js";
import { asError } from "./replies.js";
import { type Command, encode, Push, Reader } from "./resp.js";
import { exactNow, now, type Timeout } from "./time.js";

/** A TCP handshake keeps the process alive even if its socket is unreferenced. */
const LONGEST_TCP_HANDSHAKE_MS = 1900;

/** A socket that keeps no process alive. It is not opened again, and is silent once it is closed. */
export class Connection {
  nodeId = "";
  /** How long the latest reply has taken. */
  waitedMs = 0;
  #isOpen = true;
  readonly #socket: net.Socket;
  readonly #reader = new Reader();
  readonly #timer: Timer;
  #unanswered = 0;
  #stepBegan = 0;
  #stepLimitMs = 0;

  constructor(
    private readonly loop: Loop,
    readonly endpoint: Endpoint,
    readonly address: string,
    secureContext: tls.SecureContext | undefined,
    public listener: Listener,
    public timeout: Timeout,
  ) {
    const target = { host: address, port: endpoint.port };
    // A node refuses a server name that ends with a dot.
    const servername = net.isIP(endpoint.host) ? undefined : endpoint.host.replace(/\.$/, "");
    this.#socket = secureContext
      ? tls.connect({ ...target, secureContext, servername, rejectUnauthorized: true })
      : net.connect(target);
    this.#timer = new Timer(loop, () => this.#onTimeout());
    const on = <T>(event: string, handle: (argument: T) => void) =>
      this.#socket.on(event, (argument: T) => this.#isOpen && loop.run(() => handle(argument)));
    on("connect", () => this.#beginStep());
    on("secureConnect", () => this.#beginStep());
    on("data", (data: Buffer) => this.#deliver(data));
    on("error", (error: Error) => this.fail(this.#nodeError(error)));
    on("end", () => this.fail(new NodeError("the node has closed the connection")));
    this.#socket.setNoDelay().unref();
  }

  /** Sends commands together. All earlier ones must have been answered. */
  send(commands: Command[]): void {
    this.#unanswered = commands.length;
    this.#socket.write(encode(commands));
    this.#beginStep();
  }

  /** `keepWaits` tells the node that the client lives, so that its waits stay in the queue. */
  close(keepWaits = false): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#timer.stop();
    if (keepWaits && this.#socket.writable) this.#socket.write(encode([["QUIT"]]));
    this.#socket.destroy();
  }

  fail(error: NodeError): void {
    if (this.#isOpen) this.listener.onFailure(error);
  }

  #beginStep(): void {
    const atMostMs = this.#socket.connecting ? LONGEST_TCP_HANDSHAKE_MS : Infinity;
    [this.#stepBegan, this.#stepLimitMs] = [now(), Math.min(this.timeout.ms, atMostMs)];
    this.#timer.set(this.#unanswered > 0 ? this.#stepBegan + this.#stepLimitMs : Infinity);
  }

  #onTimeout(): void {
    const began = this.#stepBegan;
    this.loop.afterReads(() => {
      if (this.#stepBegan !== began || !this.#isOpen) return;
      this.timeout.observe(this.#stepLimitMs);
      this.fail(new NodeSilent(`no answer within ${Math.round(this.#stepLimitMs)} ms`));
    });
  }

  #deliver(data: Buffer): void {
    // Time beyond the limit was spent in this process, and says nothing about the node.
    this.waitedMs = Math.min(exactNow() - this.#stepBegan, this.#stepLimitMs);
    const before = this.#unanswered;
    try {
      for (const message of this.#reader.feed(data)) {
        if (message instanceof Push) {
          this.listener.onPush(message);
        } else if (this.#unanswered > 0) {
          this.#unanswered--;
          this.timeout.observe(this.waitedMs);
          this.listener.onReply(message);
        } else {
          throw new NodeError(`the node has ended the connection: ${asError(message).text}`);
        }
        if (!this.#isOpen) return;
      }
    } catch (error) {
      if (!(error instanceof NodeError)) throw error;
      return this.fail(error);
    }
    if (this.#unanswered !== before) this.#beginStep();
  }

  #nodeError({ code = "", message }: NodeJS.ErrnoException): NodeError {
    const isUntrusted = this.#socket instanceof tls.TLSSocket && this.#socket.authorizationError;
    return isUntrusted || /^(ERR_SSL_|ERR_TLS_|EPROTO$)/.test(code)
      ? new NodeRefused(`TLS failed: ${message.trim()}`)
      : new NodeError(message);
  }
}
