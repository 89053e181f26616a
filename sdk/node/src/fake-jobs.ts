import { DAY_MS, now } from "./time.js";

const DEFAULT_KEEP_MS = DAY_MS + 2 * 3_600_000;

/** The options of a command that have a value, such as TICK, PERIOD and KEEP. */
export type Options = Map<unknown, string | number | undefined>;

const keepMs = (options: Options) => Number(options.get("KEEP") ?? DEFAULT_KEEP_MS);
const halfPeriodMs = (options: Options) => Number(options.get("PERIOD")) / 2;
export const markOf = (name: string, options: Options) => `${name}#once:${options.get("TICK")}`;

/** The finished runs of a FakeCluster. */
export class FakeJobs {
  /** When each mark of a tick ends. */
  readonly #marks = new Map<string, number>();
  readonly #records = new Map<string, { began: number; endsAt: number }>();

  /** Reports whether an acquire is for a run that is done. `began` is when its call began. */
  isDone(name: string, options: Options, began: number): boolean {
    if (options.has("TICK")) return now() < (this.#marks.get(markOf(name, options)) ?? 0);
    const record = options.has("PERIOD") ? this.#records.get(name) : undefined;
    return !!record && now() < record.endsAt && record.began > began - halfPeriodMs(options);
  }

  /** Reports whether the record that would skip an arriving call may be gone. */
  isTooOld(options: Options): boolean {
    return Number(options.get("AGE")) > keepMs(options) + halfPeriodMs(options);
  }

  mark(name: string, options: Options): void {
    const endsAt = now() + keepMs(options) + Number(options.get("PERIOD") ?? 0);
    const began = Number(options.get("BEGAN"));
    if (options.has("TICK")) this.#marks.set(markOf(name, options), endsAt);
    else if (began > (this.#records.get(name)?.began ?? 0)) {
      this.#records.set(name, { began, endsAt });
    }
  }
}
