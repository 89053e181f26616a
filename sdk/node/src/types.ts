import type { CoorddError } from "./errors.js";

/**
 * How a `Locker` connects. Each option overrides its environment variable. If `endpoints` is given,
 * no variable is read.
 */
export interface LockerOptions {
  /**
   * The nodes, as `HOST:PORT` or Redis URLs, in an array or separated by commas
   * (`COORDD_ENDPOINTS`). The default is the nodes of `coordd dev`.
   */
  endpoints?: string | readonly string[] | undefined;
  /** The user name (`COORDD_USER`). */
  user?: string | undefined;
  /** The password (`COORDD_PASSWORD`). */
  password?: string | undefined;
  /** Whether to use TLS (`COORDD_TLS`). A `rediss://` URL and each file also turn it on. */
  tls?: boolean | undefined;
  /** The path of a PEM file with the only authorities to trust (`COORDD_TLS_CA`). */
  tlsCa?: string | undefined;
  /** The path of a PEM client certificate, read for each new connection (`COORDD_CLIENT_CERT`). */
  clientCert?: string | undefined;
  /** The path of its private key (`COORDD_CLIENT_KEY`). */
  clientKey?: string | undefined;
  /**
   * Is called for each grant, refusal, loss and release, in their order. Its result is not awaited,
   * and its failure is only a warning of the process. It must not block the event loop. It sees
   * the `AsyncLocalStorage` values of the call that has asked for the lock.
   */
  onEvent?: ((event: LockEvent) => unknown) | undefined;
}

/** What {@link LockerOptions.onEvent} is told. */
export interface LockEvent {
  /**
   * Each `granted` is followed by either `lost` or `released`. `refused` is an acquire that has
   * failed with an error of this package. One that its caller has cancelled is not reported.
   */
  readonly kind: "granted" | "refused" | "lost" | "released";
  /** The names of the lock, as in {@link Held.names}. */
  readonly names: readonly string[];
  /** The milliseconds of the wait for `granted` and `refused`, and of the hold otherwise. */
  readonly ms: number;
  /** The error of `refused` and `lost`. */
  readonly error: CoorddError | undefined;
}

/** How to take a permit of a semaphore. */
export interface PermitOptions {
  /** How long to wait for other holders: 0 tries once, and `Infinity` has no limit. */
  waitMs: number;
  /**
   * How long the lock outlives a holder that has stopped renewing it, from 500 ms to one day. The
   * default is 30,000. An event loop that is blocked for about half of it can lose the lock.
   */
  ttlMs?: number | undefined;
  /**
   * Keeps the lock taken for this long after the grant, even if the work fails or ends sooner. The
   * limit is one day, or `maxHoldMs`. For a scheduled job, use `Locker.once`.
   */
  atLeastMs?: number | undefined;
  /**
   * Frees the lock this long after the grant, even if the work hangs, from 500 ms to one day. The
   * work loses the lock earlier, from about 80% of this time on, to allow for clock drift.
   */
  maxHoldMs?: number | undefined;
  /** Text of up to 1,024 bytes that others can read with `Locker.holder`. */
  meta?: string | undefined;
  /**
   * Cancels the acquire, which then rejects with the signal's reason. Once the work has started, it
   * only aborts {@link Held.signal}: the lock stays held until the work ends.
   */
  signal?: AbortSignal | undefined;
}

/** How to take several permits of a semaphore together. */
export interface WeightedPermitOptions extends PermitOptions {
  /** How many permits to take, from 1, which is the default, to the limit. */
  weight?: number | undefined;
}

/** How to take a lock. */
export interface LockOptions extends PermitOptions {
  /** Shares the lock with other holders that set this option. */
  shared?: boolean | undefined;
}

/** How to run a scheduled job. */
export interface OnceOptions extends Pick<
  PermitOptions,
  "ttlMs" | "maxHoldMs" | "meta" | "signal"
> {
  /** How long to wait for another instance that is running the job. The default is 0. */
  waitMs?: number | undefined;
  /**
   * How long a finished run stays marked, from 500 ms to 400 days. The default is 26 hours. It must
   * outlast the step between two ticks. A period is added to it.
   */
  keepMs?: number | undefined;
}

/**
 * Keeps the starts of a job's successful calls at least half a period apart. It suits work for
 * which any call will do, such as a clean-up. Work for a scheduled time needs a tick.
 */
export interface Period {
  /** The usual time between two calls, from 1,000 ms to 400 days. */
  periodMs: number;
}

/**
 * The result of `Locker.once`. After `running-elsewhere` the run is not known to be done, because
 * the other instance may fail, or may be busy with another run.
 */
export type Outcome = "ran" | "already-done" | "running-elsewhere";

/** A client that held a lock when it was read. */
export interface Holder {
  /** Usually `HOST[PID] PROGRAM`. It is empty for a Redis key, and for a lock without a session. */
  readonly client: string;
  /** The fencing token of its hold. */
  readonly token: bigint;
  /** The option `meta` of its acquire, or "". */
  readonly meta: string;
}

/** A lock or permit, as its work sees it. The properties can be destructured. */
export interface Held {
  /**
   * The fencing token, which is higher for each exclusive grant. Send it with each write. Shared
   * holders can have the same token, and tokens do not order permits.
   */
  readonly token: bigint;
  /** The distinct names, sorted by their UTF-8 bytes. Call their guards in this order. */
  readonly names: readonly string[];
  /**
   * Aborts with a `LockLostError` when the lock is lost or the work has ended, and with the reason
   * of the caller's signal. It stops no code by itself, and no worker thread or child process.
   */
  readonly signal: AbortSignal;
  /**
   * Throws a `LockLostError` unless the lock is safe for `ms` more milliseconds, 0 by default. It
   * sends no request. If only the margin is missing, the lock stays held. A healthy lock is safe
   * for between about 45% and 80% of its TTL.
   */
  readonly check: (ms?: number) => void;
  /**
   * Says that the work's result is durable, as after a commit. An earlier or later loss is then not
   * thrown when the work ends, and a later one does not abort `signal`. `check` and `waitLost` still
   * report it. This releases nothing, does not lift `maxHoldMs`, and never throws.
   *
   * In the work of `once`, it also sends the run's mark, without waiting for the answer. The run is
   * then not repeated if the work throws, or if the process crashes after the mark has arrived.
   */
  readonly done: () => void;
  /**
   * Resolves to true once the lock is lost or the work has ended, and to false after `timeoutMs`,
   * which has no limit by default. It sends no request.
   */
  readonly waitLost: (timeoutMs?: number) => Promise<boolean>;
}
