// The rules of time zones that all replicas have, whatever their machines know
// (packages/runtime/src/realm/README.md#temporal-and-time-zones).
import type { FindTimeZone, TimeZone } from "@destiny/core/kernel/time-zones";
import { builtFile } from "./built-file.ts";

/** What tools/time-zone-table.mjs writes. */
interface Table {
  /** Each name in lower case, with its primary name and the index of its history. */
  readonly names: readonly (readonly [name: string, primaryName: string, history: number])[];
  /** In seconds: the first offset, and then for each change the time since the last one or 1970, and the new offset. */
  readonly histories: readonly string[];
}

const DAY = 86_400_000;
/** Dates and weekdays repeat after 400 years. */
const CYCLE = 146_097 * DAY;
/** The table has the changes of summer time up to 2499. Those from this instant on follow from earlier cycles. */
const TABLE_END = Date.UTC(2495, 0);

class TabledZone implements TimeZone {
  readonly primaryName: string;
  readonly #changes: number[] = [];
  /** The offset before each change, and the one after the last. */
  readonly #offsets: number[] = [];

  constructor(primaryName: string, history: string) {
    this.primaryName = primaryName;
    for (const [at, seconds] of history.split(" ").entries()) {
      if (at % 2 === 0) this.#offsets.push(1_000 * Number(seconds));
      else this.#changes.push((this.#changes.at(-1) ?? 0) + 1_000 * Number(seconds));
    }
  }

  offsetAt(instant: number): number {
    return this.#offsets[this.#changesUpTo(instant - this.#shiftOf(instant))] as number;
  }

  instantsOf(localTime: number): number[] {
    const offsets = new Set([this.offsetAt(localTime - DAY), this.offsetAt(localTime + DAY)]);
    return [...offsets]
      .map((offset) => localTime - offset)
      .filter((instant) => instant + this.offsetAt(instant) === localTime);
  }

  changeAfter(instant: number): number | undefined {
    return this.#changeNear(instant, 0);
  }

  changeBefore(instant: number): number | undefined {
    return this.#changeNear(Math.ceil(instant) - 1, -1);
  }

  #changeNear(instant: number, step: number): number | undefined {
    const shift = this.#shiftOf(instant);
    const change = this.#changes[this.#changesUpTo(instant - shift) + step];
    return change === undefined ? undefined : change + shift;
  }

  /** The whole cycles by which an instant lies behind the table, if the zone goes on changing. */
  #shiftOf(instant: number): number {
    if (instant < TABLE_END || (this.#changes.at(-1) ?? 0) < TABLE_END) return 0;
    return CYCLE * (Math.floor((instant - TABLE_END) / CYCLE) + 1);
  }

  #changesUpTo(instant: number): number {
    let low = 0;
    let high = this.#changes.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#changes[middle] as number) <= instant) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

function finderIn({ names, histories }: Table): FindTimeZone {
  const rows = new Map(names.map((row) => [row[0], row]));
  const zones = new Map<string, TimeZone>();
  return (name) => {
    const row = rows.get(name.toLowerCase());
    if (row === undefined) return undefined;
    const [, primaryName, history] = row;
    if (!zones.has(primaryName))
      zones.set(primaryName, new TabledZone(primaryName, histories[history] as string));
    return zones.get(primaryName);
  };
}

const readTable = builtFile("time-zones.json", (text) => finderIn(JSON.parse(text)));

/** Reads the rules, and returns a function that reads no file and counts no work. */
export function readTimeZones(): FindTimeZone {
  const finder = readTable();
  return (name) => finder()(name);
}
