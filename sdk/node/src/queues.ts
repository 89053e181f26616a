import { Heap, type HeapItem } from "./heap.js";
import type { Command, Reply } from "./resp.js";
import { now } from "./time.js";

/**
 * How many requests each queue adds to a batch in its turn, so that none starves. The first two
 * share the connection for renewals, and the others a connection for acquires.
 */
const SHARES = { renewals: 7, closes: 1, acquires: 2, opens: 1, reads: 1, pools: 1 };

export type QueueName = keyof typeof SHARES;

const TURNS = Object.entries(SHARES).flatMap(([name, share]) =>
  Array<QueueName>(share).fill(name as QueueName),
);

export interface Request {
  readonly queue: QueueName;
  /** Orders the queue of renewals. The other queues are first in, first out. */
  readonly deadline?: number;
  /** When its call gives up. A request that has no such time is never dropped. */
  readonly giveUpAt?: number | undefined;
  /** Fails its call, because a backlog has left it too little time. */
  drop?(): void;
  /** Returns the command to send now, or nothing if the request is not needed any more. */
  command(): Command | undefined;
  /** Takes a reply. False means that the request must be repeated at another node. */
  handle(command: Command, reply: Reply, sentAt: number): boolean;
  /** Submits the request again if it still needs the answer to this command. */
  repeat(command: Command): void;
}

interface Entry extends HeapItem {
  request: Request;
  queue: QueueName;
  queuedAt: number;
}

/** The requests of a pipeline that are not yet sent. */
export class Queues {
  readonly #entries = new Map<Request, Entry>();
  readonly #queues = new Map(TURNS.map((name) => [name, new Heap<Entry>()]));
  /** The requests that will not be sent, and whose calls do not know that yet. */
  readonly dropped = new Set<Request>();
  #arrivals = 0;
  /** It lasts from one batch to the next, because a batch of long commands has only a few. */
  #turn = 0;

  get size(): number {
    return this.#entries.size;
  }

  sizeOf(queue: QueueName): number {
    return this.#queues.get(queue)!.size;
  }

  /** Returns when a request was added, 0 if it was dropped, and undefined unless it is here. */
  queuedAt(request: Request): number | undefined {
    return this.dropped.has(request) ? 0 : this.#entries.get(request)?.queuedAt;
  }

  /** A request that is in its queue already keeps its place. */
  add(request: Request): void {
    const { queue } = request;
    if (this.#entries.get(request)?.queue === queue) return;
    this.delete(request);
    const entry = { request, queue, queuedAt: now(), heapIndex: -1, heapKey: 0 };
    this.#entries.set(request, entry);
    this.#queues
      .get(queue)!
      .set(entry, queue === "renewals" ? request.deadline! : this.#arrivals++);
  }

  delete(request: Request): void {
    this.dropped.delete(request);
    const entry = this.#entries.get(request);
    if (!entry) return;
    this.#entries.delete(request);
    this.#queues.get(entry.queue)!.delete(entry);
  }

  /** Returns the request whose turn it is. It stays the next one until it is deleted or taken. */
  next(mayOpen: boolean): Request | undefined {
    for (let left = this.size > 0 ? TURNS.length : 0; left > 0; left--, this.#endTurn()) {
      const name = TURNS[this.#turn]!;
      const entry = this.#queues.get(name)!.first;
      if (entry && (mayOpen || name !== "opens")) return entry.request;
    }
    return undefined;
  }

  /** Deletes the next request. Unlike a dropped one, it uses up the turn. */
  take(request: Request): void {
    this.delete(request);
    this.#endTurn();
  }

  drop(request: Request): void {
    this.delete(request);
    this.dropped.add(request);
  }

  #endTurn(): void {
    this.#turn = (this.#turn + 1) % TURNS.length;
  }
}
