import { type Command, fields, Push, type Reply, ReplyError } from "./resp.js";
import { ANSWER_MS, now } from "./time.js";
import type { Waiters } from "./waiters.js";

interface Member {
  id: string;
  address: string;
  session: string;
  isLeaving: boolean;
}

/** A pool of a FakeCluster. Its only worker owns the partitions that the test has assigned. */
export class FakePool {
  /** It is undefined until the Locker has named the pool. */
  partitions: number | undefined;
  #version = 1;
  #member: Member | undefined;
  readonly #assigned = new Set<number>();
  /** The token of each partition that the worker has not released. */
  readonly #owned = new Map<number, number>();

  constructor(
    private readonly name: string,
    private readonly changed: Waiters,
    private readonly newToken: () => number,
    private readonly push: (push: Push) => void,
  ) {}

  assign(number: number): void {
    this.#assigned.add(number);
    this.#onChange();
  }

  /** Waits while a partition is assigned and `isReady` is false, as before the call of `run`. */
  async awaitAssigned(number: number, isReady: () => boolean): Promise<void> {
    const until = now() + ANSWER_MS;
    while (this.#assigned.has(number) && !isReady() && (await this.changed.wait(until - now())));
  }

  revoke(number: number): void {
    if (!this.#assigned.delete(number)) throw new Error(`"${this.name}/${number}" is not assigned`);
    this.#onChange();
  }

  lose(number: number): void {
    if (!this.#owned.delete(number)) throw new Error(`no worker owns "${this.name}/${number}"`);
    this.#assigned.delete(number);
    this.#onChange();
  }

  onSessionEnded(session: string): void {
    if (this.#member?.session !== session) return;
    this.#member = undefined;
    this.#owned.clear();
    this.#onChange();
  }

  answer([command, , id, , session, , ...options]: Command): Reply {
    if (command === "POOL.WATCH" || command === "POOL.TABLE") return this.#table();
    if (command === "POOL.JOIN") {
      if (this.#member) return new ReplyError("WORKERBUSY the former worker has not left");
      const address = options[0] === "ADDRESS" ? String(options[1]) : "";
      this.#member = { id: String(id), address, session: String(session), isLeaving: false };
      this.#onChange();
      return this.#reply({ start_ms: 0 });
    }
    const member = this.#member;
    if (!member || member.session !== session) return new ReplyError("NOWORKER it has left");
    if (options.includes("REPORT")) this.#onReport(member, options);
    const hasLeft = member.isLeaving && this.#owned.size === 0;
    return this.#reply({
      state: hasLeft ? "left" : member.isLeaving ? "leaving" : "active",
      warmup_ms: 0,
      owned: [...this.#owned].flat(),
      draining: [...this.#owned.keys()].filter((n) => member.isLeaving || !this.#assigned.has(n)),
    });
  }

  #onReport(member: Member, words: (string | number)[]): void {
    // The reason is the user's text.
    if (words.includes("UNHEALTHY")) words.splice(words.indexOf("UNHEALTHY"), 2);
    member.isLeaving ||= words.includes("LEAVING");
    const pairs = words.includes("RELEASED") ? words.slice(words.indexOf("RELEASED") + 2) : [];
    for (let i = 0; i < pairs.length; i += 2) {
      const number = Number(pairs[i]);
      if (this.#owned.get(number) === Number(pairs[i + 1])) this.#owned.delete(number);
    }
    this.#onChange();
  }

  #onChange(): void {
    for (const number of this.#member?.isLeaving === false ? this.#assigned : []) {
      if (!this.#owned.has(number)) this.#owned.set(number, this.newToken());
    }
    this.#version++;
    this.changed.wake();
    this.push(new Push(["sync", this.name, this.#member?.id ?? ""]));
    this.push(new Push(["pool", this.name, this.#table()]));
  }

  #table(): Reply {
    const { id = "", address = "" } = this.#member ?? {};
    const changes = [...this.#owned].flatMap(([number, token]) => [number, id, token, 1]);
    return this.#reply({ from: 0, workers: id ? [id, "", address] : [], changes });
  }

  #reply(values: Record<string, Reply>): Reply {
    const partitions = this.partitions ?? 0;
    return fields({ incarnation: "1-0", partitions, version: this.#version, ...values });
  }
}
