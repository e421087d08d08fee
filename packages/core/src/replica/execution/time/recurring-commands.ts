import { ConfigurationError } from "../../../kernel/configuration-error.ts";
import { present } from "../../../kernel/invariant.ts";
import type { FindTimeZone } from "../../../kernel/time-zones.ts";
import type { Occurrence, Recurrence, RecurringCommand } from "../../../service/interface/recurrence.ts";
import { decodeJson, encodeJson } from "../../../service/values/canonical-json.ts";
import type { Entries } from "../../../state-tree/state-tree.ts";
import { Calendar } from "./calendar.ts";

/** The key of the record of all series, among the entries of the agreed time. */
const RECORD_KEY = Uint8Array.of(3);

/** The run of a series that took place last. */
interface LastRun {
  readonly at: number;
  /** The number of its failure, until a repetition has succeeded; otherwise 0. */
  readonly failure: number;
}

/** The replicated state of one recurring command. */
interface Series extends RecurringCommand {
  /** The version of the service for which `at` was computed. */
  readonly version: string;
  /** The time for which the next run is, and its number in the schedule. */
  readonly at: number;
  readonly number: number;
  readonly last: LastRun | null;
}

/** A recurring command in a status, which anybody may read. */
export interface RecurringStatus extends Recurrence {
  readonly name: string;
  /** The time for which the next run is. */
  readonly next: number;
  /** Whether that run was tried, and must wait. */
  readonly isHeld: boolean;
  readonly last: { readonly at: number; readonly hasFailed: boolean } | null;
}

/** What the running version of the service declares. */
export interface Declared {
  readonly version: string;
  readonly commands: readonly RecurringCommand[];
  readonly findTimeZone: FindTimeZone | undefined;
}

/** Where the next run of each series waits. */
interface Runs {
  /** Returns the run's number. */
  add(at: number, command: Uint8Array): number;
  remove(number: number): void;
  isHeld(number: number): boolean;
}

/**
 * Keeps one run of each recurring command in the schedule (docs/design.md#recurring-commands). The command of such a
 * run has no version, so that whichever version is in force takes it.
 */
export class RecurringCommands {
  readonly #runs: Runs;
  #version = "";
  #declared = new Map<string, RecurringCommand & { readonly calendar: Calendar }>();
  #entries: Entries | null = null;
  #series = new Map<string, Series>();
  #isOutdated = false;

  constructor(runs: Runs) {
    this.#runs = runs;
  }

  /** Whether the series differ from those that the service declares, so that {@link follow} needs a time. */
  get isOutdated(): boolean {
    return this.#isOutdated;
  }

  get status(): RecurringStatus[] {
    return [...this.#series.values()].map(({ name, cron, timeZone, at, number, last }) => ({
      name,
      cron,
      timeZone,
      next: at,
      isHeld: this.#runs.isHeld(number),
      last: last && { at: last.at, hasFailed: last.failure !== 0 },
    }));
  }

  /** Throws a `ConfigurationError` for an unknown time zone. */
  declare({ version, commands, findTimeZone }: Declared): void {
    this.#version = version;
    this.#declared = new Map(
      commands.map(({ name, cron, timeZone }) => {
        const zone = findTimeZone?.(timeZone);
        if (zone === undefined)
          throw new ConfigurationError(
            `the time zone "${timeZone}" of the recurring command ${name} is unknown`,
          );
        return [name, { name, cron, timeZone, calendar: new Calendar(cron, zone) }];
      }),
    );
    this.#compare();
  }

  open(entries: Entries): void {
    const record = entries.get(RECORD_KEY);
    const all = record === undefined ? [] : (decodeJson(record) as unknown as Series[]);
    this.#entries = entries;
    this.#series = new Map(all.map((series) => [series.name, series]));
    this.#compare();
  }

  /** The name of the series whose next run has this number; undefined for any other scheduled command. */
  nameOf(number: number): string | undefined {
    for (const series of this.#series.values()) if (series.number === number) return series.name;
    return undefined;
  }

  /** Begins, changes and ends series as the service declares. A run that is due stays, unless its series has ended. */
  follow(now: number): void {
    if (!this.#isOutdated) return;
    for (const { name, number } of [...this.#series.values()]) {
      if (this.#declared.has(name)) continue;
      this.#runs.remove(number);
      this.#series.delete(name);
    }
    for (const { calendar, ...declared } of this.#declared.values()) {
      const series = this.#series.get(declared.name);
      if (series !== undefined && series.at <= now) {
        this.#series.set(declared.name, { ...series, ...declared, version: this.#version });
        continue;
      }
      if (series !== undefined) this.#runs.remove(series.number);
      // A restore can set the time back, and no time may have two runs.
      const last = series?.last ?? null;
      this.#plan(declared.name, calendar.after(Math.max(now, last?.at ?? 0)), last);
    }
    this.#save();
  }

  /** The time for which the next run of a series is. */
  timeOf(name: string): number {
    return this.#seriesOf(name).at;
  }

  /** To be called when the next run has taken place. */
  advance(name: string, hasFailed: boolean, now: number): void {
    const { at, number } = this.#seriesOf(name);
    const { calendar } = present(this.#declared.get(name), "a declared series");
    this.#plan(name, calendar.following(at, now), { at, failure: hasFailed ? number : 0 });
    this.#save();
  }

  /** To be called when the repetition of a failure has succeeded. */
  onRepeated(failure: number): void {
    for (const { last, ...series } of this.#series.values()) {
      if (last?.failure !== failure) continue;
      this.#series.set(series.name, { ...series, last: { at: last.at, failure: 0 } });
      this.#save();
    }
  }

  #seriesOf(name: string): Series {
    return present(this.#series.get(name), "a series");
  }

  #plan(name: string, at: number, last: LastRun | null): void {
    const { cron, timeZone } = present(this.#declared.get(name), "a declared series");
    const occurrence: Occurrence = { at, previous: last?.at ?? null };
    const number = this.#runs.add(at, encodeJson([name, occurrence]));
    this.#series.set(name, { name, cron, timeZone, version: this.#version, at, number, last });
  }

  #save(): void {
    const all = [...this.#series.values()].sort((one, other) => (one.name < other.name ? -1 : 1));
    this.#series = new Map(all.map((series) => [series.name, series]));
    if (all.length === 0) this.#entries?.delete(RECORD_KEY);
    else this.#entries?.put(RECORD_KEY, encodeJson(all));
    this.#compare();
  }

  /** A new version may come with newer rules of time zones. */
  #compare(): void {
    const isCurrent = ({ name, cron, timeZone, version }: Series): boolean => {
      const declared = this.#declared.get(name);
      return declared?.cron === cron && declared.timeZone === timeZone && version === this.#version;
    };
    const isEqual = this.#series.size === this.#declared.size && [...this.#series.values()].every(isCurrent);
    this.#isOutdated = this.#entries !== null && !isEqual;
  }
}
