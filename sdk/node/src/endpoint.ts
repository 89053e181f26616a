import dns from "node:dns/promises";
import { isIP } from "node:net";

import type { Loop } from "./loop.js";
import { now } from "./time.js";

/** A node can get another address while the client uses the other nodes. */
const FRESH_MS = 10_000;

/** An endpoint of the settings, and the addresses of its host. */
export class Endpoint {
  /** Those that have failed most recently come last. */
  addresses: string[];
  lookupError = "";
  #freshUntil = -Infinity;
  #isResolving = false;

  constructor(
    readonly host: string,
    readonly port: number,
  ) {
    this.addresses = isIP(host) ? [host] : [];
  }

  recordFailure(address: string): void {
    this.addresses.sort((a, b) => Number(a === address) - Number(b === address));
    this.#freshUntil = -Infinity;
  }

  /**
   * Looks the host up in the background, unless its addresses are fresh. The addresses outlast a
   * lookup that fails.
   */
  resolve(loop: Loop, then: (hasNewAddress: boolean) => void): void {
    if (isIP(this.host) || this.#isResolving || now() < this.#freshUntil) return;
    const finish = (found: string[], error: string) => {
      const known = this.addresses;
      this.addresses = [...new Set([...known.filter((one) => found.includes(one)), ...found])];
      [this.lookupError, this.#isResolving] = [error, false];
      if (!error) this.#freshUntil = now() + FRESH_MS;
      loop.run(() => then(found.some((one) => !known.includes(one))));
    };
    dns.lookup(this.host, { all: true }).then(
      (found) =>
        finish(
          found.map(({ address }) => address),
          "",
        ),
      (error: unknown) => finish(this.addresses, String(error)),
    );
    this.#isResolving = true;
  }
}
