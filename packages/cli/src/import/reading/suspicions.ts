import { counted } from "../../output/print.ts";
import { DamagedCells } from "./damaged-cells.ts";
import { FlagEffects } from "./flag-effects.ts";
import type { Column } from "./header.ts";
import type { Finding, Inspection, ReadingOptions, Row, Suspicion } from "./table.ts";
import { Totals } from "./totals.ts";

const LATER_ROWS_SHOWN_MAX = 10;

interface Group {
  readonly first: Finding;
  readonly laterRows: number[];
  count: number;
}

/** Finds damaged cells, rows of totals and doubtful effects of flags in CSV. Equal suspicions give one finding. */
export class Suspicions implements Inspection {
  readonly #groups = new Map<string, Group>();
  readonly #totals: Totals;
  readonly #damages: DamagedCells;
  readonly #effects: FlagEffects;

  constructor(columns: readonly Column[], options: ReadingOptions) {
    this.#totals = new Totals(columns);
    this.#damages = new DamagedCells(columns, options);
    this.#effects = new FlagEffects(columns, options);
  }

  add(row: Row): void {
    const ofFlags = row.mistakes.length > 0 ? [] : this.#effects.suspicionsOf(row);
    for (const each of [...this.#totals.suspicionsOf(row), ...this.#damages.suspicionsOf(row), ...ofFlags])
      this.#note(row.number, each);
  }

  notes(): string[] {
    return this.#effects.ranges();
  }

  findings(): Finding[] {
    return [...this.#groups.values()]
      .filter(({ first, count }) => first.isOrdinary?.(count) !== true)
      .map((group) => ({ ...group.first, message: group.first.message + laterRowsOf(group) }))
      .concat(this.#totals.lastRow ?? [])
      .sort((one, other) => one.number - other.number);
  }

  #note(number: number, suspicion: Suspicion): void {
    const name = `${suspicion.kind} ${suspicion.topic}`;
    const group = this.#groups.get(name) ?? { first: { ...suspicion, number }, laterRows: [], count: 0 };
    if (group.count > 0 && group.laterRows.length < LATER_ROWS_SHOWN_MAX) group.laterRows.push(number);
    group.count += 1;
    this.#groups.set(name, group);
  }
}

function laterRowsOf({ laterRows, count }: Group): string {
  if (laterRows.length === 0) return "";
  const unnamed = count - 1 - laterRows.length;
  const more = unnamed === 0 ? "" : ` and ${counted(unnamed, "later row")}`;
  return ` (also in ${laterRows.length === 1 ? "row" : "rows"} ${laterRows.join(", ")}${more})`;
}
