import dns from "node:dns/promises";
import { isIP } from "node:net";

import type { Loop } from "./loop.js";

/** An endpoint of the settings, and the addresses of its host. */
export class Endpoint {
  /** Those that have failed most recently come last. */
  addresses: string[];
  lookupError = "";
  #isOutdated: boolean;
  #isResolving = false;

  constructor(
    readonly host: string,
    readonly port: number,
  ) {
    this.#isOutdated = !isIP(host);
    this.addresses = isIP(host) ? [host] : [];
  }

  recordFailure(address: string): void {
    this.addresses.sort((a, b) => Number(a === address) - Number(b === address));
    this.#isOutdated = !isIP(this.host);
  }

  /**
   * Looks the host up in the background, at first and after a failure. The addresses outlast a
   * lookup that fails.
   */
  resolve(loop: Loop, then: (hasNewAddress: boolean) => void): void {
    if (!this.#isOutdated || this.#isResolving) return;
    const finish = (found: string[], error: string) => {
      const known = this.addresses;
      this.addresses = [...new Set([...known.filter((one) => found.includes(one)), ...found])];
      [this.lookupError, this.#isOutdated, this.#isResolving] = [error, error !== "", false];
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
