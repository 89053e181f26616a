import { setImmediate as turn } from "node:timers/promises";

import { Locker } from "coordd";

import { Engine } from "../dist/engine.js";
import { fakeEngines } from "../dist/fake-cluster.js";
import { ReplyError } from "../dist/resp.js";
import { exactNow } from "../dist/time.js";
import { suspend } from "./suspend.mjs";

/** Lets the engine take the steps that need no timer. */
export async function turns() {
  for (let i = 0; i < 4; i++) await turn();
}

const fields = (values) => new Map(Object.entries(values));

/** A Locker whose batches stay unanswered until the test answers them. */
export class ScriptedCluster {
  /** The TTLs of the open sessions. Their IDs count from 0. */
  sessions = new Map();
  /** Every command so far. */
  commands = [];
  /** Other clients hold every lock. */
  isBusy = false;
  refusesOpens = false;
  isLoading = false;
  renewals = this.#newLink();
  acquires = this.#newLink();
  #opened = 0;
  #calls = [];

  constructor(t) {
    const connect = (user) => {
      const link = user.renews ? this.renewals : this.acquires;
      link.user = user;
      user.onConnected(link);
    };
    const key = {};
    this.engine = new Engine(() => connect);
    fakeEngines.set(key, this.engine);
    this.locker = new Locker(key);
    t.after(async () => {
      void this.locker.close();
      for (const call of this.#calls) call.leave();
      await this.answerAll();
    });
  }

  /** Starts a hold, whose work lasts until `leave` is called. */
  hold(options = {}, names = "a") {
    const { promise, resolve } = Promise.withResolvers();
    const call = { hasEntered: false, error: undefined, leave: resolve };
    const work = () => ((call.hasEntered = true), promise);
    this.#calls.push(call);
    const held = this.locker.withLock(names, { waitMs: 0, ...options }, work);
    held.catch((error) => (call.error = error));
    return call;
  }

  read() {
    const call = { error: undefined };
    this.locker.holder("a").catch((error) => (call.error = error));
    return call;
  }

  /** Moves the clock, and resolves when the timers that are then due have run. */
  async pass(ms) {
    suspend(ms);
    exactNow();
    await new Promise((resolve) => this.engine.loop.after(0, resolve));
    await turns();
  }

  async answerAll() {
    await turns();
    while (this.renewals.batch.length + this.acquires.batch.length > 0) {
      await Promise.all([this.renewals.answer(), this.acquires.answer()]);
    }
  }

  #newLink() {
    const link = {
      batch: [],
      send: (commands) => this.commands.push(...(link.batch = commands)),
      close() {},
      avoidNode() {},
      /** Answers the batch, and resolves to the next one. */
      answer: async () => {
        exactNow();
        for (const command of link.batch.splice(0)) {
          this.engine.loop.run(() => link.user.onReply(this.#answer(command)));
        }
        await turns();
        return link.batch;
      },
    };
    return link;
  }

  #answer([name, ...args]) {
    const lease = (id) => ({ now_ms: 0, deadline_ms: this.sessions.get(id), losses_total: 0 });
    if (this.isLoading) return new ReplyError("LOADING no leader");
    switch (name) {
      case "SESSION.OPEN": {
        if (this.refusesOpens) return new ReplyError("QUOTA too many sessions");
        const id = String(this.#opened++);
        this.sessions.set(id, args[1]);
        return fields({ session: id, secret: "secret", ...lease(id) });
      }
      case "SESSION.RENEW":
        return fields(lease(args[0]));
      case "SESSION.CLOSE":
        this.sessions.delete(args[0]);
        return "OK";
      case "JOB.DONE":
        this.sessions.delete(args[args.indexOf("SESSION") + 1]);
        return "OK";
      case "LOCK.INFO":
        return fields({ state: "free" });
      case "LOCK.AWAIT":
        return fields({ queued: 1, waiter: args[1] });
      default:
        if (!this.isBusy) return fields({ token: 7, began_ms: 0 });
        if (!args.includes("WAIT")) return new ReplyError("HELD a");
        return fields({ queued: 1, waiter: args[args.indexOf("SESSION") + 1] });
    }
  }
}
