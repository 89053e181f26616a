import { Engine } from "./engine.js";
import type { Events } from "./events.js";
import { FakeJobs, markOf, type Options } from "./fake-jobs.js";
import { FakePool } from "./fake-pools.js";
import type { LinkUser } from "./link.js";
import type { Timer } from "./loop.js";
import { type Command, fields, Push, type Reply, ReplyError } from "./resp.js";
import { FORCED_LOSS, Session } from "./session.js";
import { now } from "./time.js";
import { Waiters } from "./waiters.js";

/** A Locker whose options are a key here uses that engine. Its public types do not show this. */
export const fakeEngines = new WeakMap<object, Engine>();

const DONE = new ReplyError("DONE the run is done");
const OUTAGE = "the fake cluster is unavailable";
/** The pause after a refused renewal would otherwise delay closes, and the end of an outage. */
const RECONNECT_MS = 5;

/** An acquire, from its place in the queue until its names are free. */
interface Entry {
  /** The ID of its session, which is also its waiter ID. It is empty for the other client. */
  id: string;
  client: string;
  names: string[];
  mode: "exclusive" | "shared" | "semaphore";
  /** The most that the weights of a name's holders can add up to. */
  limit: number;
  weight: number;
  /** META, MAXHOLD, ATLEAST and the other options that have a value. */
  options: Options;
  /** When the call of a job with a period began. */
  began: number;
  grant?: Reply;
  /** It has ended because the run of its job is done. */
  isDone?: boolean;
  token?: number;
  keptUntil?: number;
  hasEnded?: boolean;
  timer?: Timer;
}

interface FakeLock {
  holders: Set<Entry>;
  /** The sum of the holders' weights. */
  used: number;
  queue: Set<Entry>;
}

interface FakeSession {
  client: string;
  ttlMs: number;
  expiry?: Timer;
  entry?: Entry;
}

/** Reads the options of a command. One without a value must be the last. */
function optionsOf(args: (string | number)[]): Options {
  const options: Options = new Map();
  for (let i = 0; i < args.length; i += args[i] === "SESSION" ? 3 : 2) {
    options.set(args[i], args[i + 1]);
  }
  return options;
}

/** Answers the commands of one Locker from memory, in place of its connections. */
export class FakeCluster {
  readonly engine: Engine;
  #isAvailable = true;
  readonly #connected = new Set<LinkUser>();
  readonly #sessions = new Map<string, FakeSession>();
  readonly #locks = new Map<string, FakeLock>();
  readonly #jobs = new FakeJobs();
  readonly #pools = new Map<string, FakePool>();
  #lastId = 0;
  #lastToken = 0;

  constructor(events: Events | undefined) {
    this.engine = new Engine(() => (user) => this.#connect(user), events);
  }

  get isServing(): boolean {
    return this.#isAvailable && !this.engine.isClosed;
  }

  take(name: string): void {
    if (this.#locks.has(name)) throw new Error(`"${name}" is in use`);
    const options = new Map<unknown, string>();
    this.#grant({
      id: "",
      client: "other",
      names: [name],
      mode: "exclusive",
      limit: 1,
      weight: 1,
      options,
      began: 0,
    });
  }

  release(name: string): void {
    const [entry] = this.#locks.get(name)?.holders ?? [];
    if (entry?.id !== "") throw new Error(`"${name}" was not taken with take`);
    this.engine.loop.run(() => this.#remove(entry));
  }

  lose(name: string): void {
    const entries = [...(this.#locks.get(name)?.holders ?? [])];
    const ids = new Set(entries.filter((one) => one.id && !one.hasEnded).map(({ id }) => id));
    if (ids.size === 0) throw new Error(`this locker does not hold "${name}"`);
    this.engine.loop.run(() => {
      // A real holder would learn of it only with its next renewal.
      for (const call of this.engine.calls) {
        if (call instanceof Session && ids.has(call.id)) call.lose(FORCED_LOSS);
      }
      for (const entry of entries) this.#remove(entry);
    });
  }

  pool(name: string): FakePool {
    const newPool = () =>
      new FakePool(
        name,
        new Waiters(this.engine),
        () => ++this.#lastToken,
        (push) => this.#push(push),
      );
    return this.#pools.get(name) ?? this.#pools.set(name, newPool()).get(name)!;
  }

  /** Calls a control of a pool, whose worker and router are up to date before and afterwards. */
  control(change: () => void): void {
    const flush = () => this.engine.loop.flush();
    flush();
    change();
    flush();
  }

  setAvailable(available: boolean): void {
    this.#isAvailable = available;
    this.engine.loop.run(() => {
      this.engine.reconnectNow();
      this.#handOver([...this.#locks.keys()]);
    });
  }

  #connect(user: LinkUser): () => void {
    this.#connected.add(user);
    user.onConnected({
      send: (commands) => commands.forEach((command) => user.onReply(this.#answer(command))),
      close: () => this.#connected.delete(user),
      avoidNode: () => this.engine.loop.after(RECONNECT_MS, () => this.engine.reconnectNow()),
    });
    return () => undefined;
  }

  #answer([command, ...args]: Command): Reply {
    const first = String(args[0]);
    if (command === "SESSION.CLOSE") return this.#close(first);
    if (command === "LOCK.AWAIT") return this.#await(String(args[1]));
    // Of all errors, only those for a limit make a call unavailable at once.
    if (!this.#isAvailable) return new ReplyError(`LIMIT ${OUTAGE}`);
    if (command === "LOCK.INFO") return this.#info(first);
    if (command === "SESSION.RENEW") return this.#renew(first);
    if (command === "JOB.DONE") return this.#markRun(first, optionsOf(args.slice(2)));
    if (command.startsWith("POOL.")) return this.pool(first).answer([command, ...args]);
    if (command !== "SESSION.OPEN") return this.#acquire(command, args);
    const id = String(++this.#lastId);
    this.#sessions.set(id, { ttlMs: Number(args[1]), client: String(args[3]) });
    return this.#renew(id);
  }

  #renew(id: string): Reply {
    const session = this.#sessions.get(id);
    if (!session) return new ReplyError("NOSESSION the session has ended");
    session.expiry?.stop();
    // No session expires during an outage, which stops the clock of a real cluster.
    const expire = () => (this.#isAvailable ? this.#close(id) : this.#renew(id));
    session.expiry = this.engine.loop.after(session.ttlMs, expire);
    const time = now();
    const lease = { now_ms: time, deadline_ms: time + session.ttlMs };
    return fields({ session: id, secret: id, ...lease, losses_total: +!!session.entry?.hasEnded });
  }

  #close(id: string): Reply {
    const session = this.#sessions.get(id);
    this.#sessions.delete(id);
    session?.expiry?.stop();
    if (session?.entry) this.#end(session.entry);
    for (const pool of this.#pools.values()) pool.onSessionEnded(id);
    return "OK";
  }

  #markRun(name: string, options: Options): Reply {
    this.#jobs.mark(name, options);
    for (const entry of this.#locks.get(name)?.queue ?? []) this.#endIfDone(entry);
    return options.has("HOLD") ? "OK" : this.#close(String(options.get("SESSION")));
  }

  /** Ends the acquire of a job if its run is done, and reports that. */
  #endIfDone(entry: Entry): boolean {
    const [name = ""] = entry.names;
    const { options, began } = entry;
    const hasLockAsMark = options.has("TICK") && this.#locks.has(markOf(name, options));
    if (!hasLockAsMark && !this.#jobs.isDone(name, options, began)) return false;
    entry.isDone = entry.hasEnded = true;
    this.#unlink(entry);
    this.#push(new Push(["refused", name, entry.id, DONE.text]));
    return true;
  }

  #push(push: Push): void {
    for (const user of this.#connected) user.onPush(push);
  }

  #await(id: string): Reply {
    const entry = this.#sessions.get(id)?.entry;
    if (entry?.isDone) return DONE;
    if (!entry || entry.hasEnded) return new ReplyError("NOTHELD the wait has ended");
    return entry.grant ?? fields({ queued: 1, waiter: id });
  }

  #info(name: string): Reply {
    const lock = this.#locks.get(name);
    const entry = this.#holder(name);
    if (!entry) return fields({ state: lock?.holders.size ? "reserved" : "free" });
    const { client, token = 0, options } = entry;
    const holder = fields({ client, token, meta: options.get("META") ?? "" });
    return fields({ state: "held", holders: [holder] });
  }

  #holder(name: string): Entry | undefined {
    for (const entry of this.#locks.get(name)?.holders ?? []) if (!entry.hasEnded) return entry;
    return undefined;
  }

  #acquire(command: string, args: (string | number)[]): Reply {
    const count = command === "LOCK.MACQUIRE" ? Number(args.shift()) : 1;
    const names = args.splice(0, count).map(String);
    if (names.some((name) => name.startsWith("coordd:"))) {
      return new ReplyError("ERR names that begin with coordd: are reserved");
    }
    let [mode, limit]: [Entry["mode"], number] = ["exclusive", 1];
    if (command === "SEMAPHORE.ACQUIRE") [mode, limit] = ["semaphore", Number(args.shift())];
    else if (args[0] === "SHARED" && args.shift()) [mode, limit] = ["shared", Infinity];
    const options = optionsOf(args);
    const began = options.has("AGE") ? Math.floor(now()) - Number(options.get("AGE")) : 0;
    const id = String(options.get("SESSION"));
    const session = this.#sessions.get(id);
    if (!session) return new ReplyError("NOSESSION the session has ended");
    const [{ client }, weight] = [session, Number(options.get("PERMITS") ?? 1)];
    const entry = (session.entry ??= { id, client, names, mode, limit, weight, options, began });
    if (entry.isDone || (!entry.grant && this.#endIfDone(entry))) return DONE;
    if (!entry.grant && this.#jobs.isTooOld(options)) {
      return new ReplyError("ERR the call is older than keepMs plus half of its period");
    }
    if (entry.hasEnded) return new ReplyError("NOTHELD the hold has ended");
    if (names.some((name) => this.#conflicts(name, entry))) {
      return new ReplyError("CONFLICT the name is in use with another mode or limit");
    }
    if (entry.grant) return entry.grant;
    const name = this.#obstacle(entry);
    if (name === undefined) return this.#grant(entry);
    if (options.has("WAIT")) {
      for (const name of names) this.#lock(name).queue.add(entry);
      return fields({ queued: 1, waiter: id });
    }
    const holder = this.#holder(name);
    const details = JSON.stringify({ name, session: holder?.id, client: holder?.client });
    this.#remove(entry);
    return new ReplyError(`HELD ${details}`);
  }

  #lock(name: string): FakeLock {
    let lock = this.#locks.get(name);
    if (!lock) this.#locks.set(name, (lock = { holders: new Set(), used: 0, queue: new Set() }));
    return lock;
  }

  #conflicts(name: string, { mode, limit }: Entry): boolean {
    const [other] = this.#locks.get(name)?.holders ?? [];
    if (!other || (other.mode !== "semaphore" && mode !== "semaphore")) return false;
    return other.mode !== mode || other.limit !== limit;
  }

  /** Returns a name that the entry cannot have now. */
  #obstacle(entry: Entry): string | undefined {
    return entry.names.find((name) => {
      const lock = this.#locks.get(name);
      if (!lock) return false;
      const [[holder = entry], [next = entry]] = [lock.holders, lock.queue];
      return next !== entry || holder.mode !== entry.mode || lock.used + entry.weight > entry.limit;
    });
  }

  #grant(entry: Entry): Reply {
    const reader = entry.mode === "shared" ? this.#holder(entry.names[0]!) : undefined;
    entry.token = reader?.token ?? ++this.#lastToken;
    for (const name of entry.names) {
      const lock = this.#lock(name);
      lock.queue.delete(entry);
      lock.holders.add(entry);
      lock.used += entry.weight;
    }
    const [time, maxHoldMs] = [now(), Number(entry.options.get("MAXHOLD") ?? 0)];
    if (maxHoldMs) entry.timer = this.engine.loop.after(maxHoldMs, () => this.#end(entry));
    entry.keptUntil = time + Number(entry.options.get("ATLEAST") ?? 0);
    const { token, began } = entry;
    entry.grant = fields({ token, until_ms: maxHoldMs && time + maxHoldMs, began_ms: began });
    return entry.grant;
  }

  /** Ends a wait or a hold. The names stay reserved for the rest of ATLEAST. */
  #end(entry: Entry): void {
    if (entry.hasEnded) return;
    const keptMs = (entry.keptUntil ?? 0) - now();
    if (keptMs <= 0) return this.#remove(entry);
    entry.hasEnded = true;
    entry.timer?.stop();
    entry.timer = this.engine.loop.after(keptMs, () => this.#remove(entry));
  }

  #remove(entry: Entry): void {
    entry.hasEnded = true;
    entry.timer?.stop();
    this.#unlink(entry);
    this.#handOver(entry.names);
  }

  #unlink(entry: Entry): void {
    for (const name of entry.names) {
      const lock = this.#lock(name);
      if (lock.holders.delete(entry)) lock.used -= entry.weight;
      lock.queue.delete(entry);
      if (lock.holders.size + lock.queue.size === 0) this.#locks.delete(name);
    }
  }

  #handOver(names: string[]): void {
    for (const name of this.#isAvailable ? names : []) {
      for (const entry of this.#locks.get(name)?.queue ?? []) {
        if (this.#obstacle(entry) !== undefined) break;
        if (this.#endIfDone(entry)) continue;
        this.#push(new Push(["granted", name, entry.id, this.#grant(entry)]));
      }
    }
  }
}
