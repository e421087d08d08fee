import { counted } from "../../output/print.ts";
import type { DamagedCells } from "./damaged-cells.ts";
import type { FlagEffects } from "./flag-effects.ts";
import type { ValueColumn } from "./header.ts";
import type { Finding, Inspection, Row, Suspicion } from "./table.ts";
import { Totals } from "./totals.ts";

const LATER_ROWS_SHOWN_MAX = 10;

interface Group {
  readonly first: Finding;
  readonly laterRows: number[];
  count: number;
}

/** The checks of cells that only CSV needs, because JSON has types. */
interface CellChecks {
  readonly damages: DamagedCells;
  readonly effects: FlagEffects;
}

/** Finds rows of totals, and in CSV damaged cells and doubtful effects of flags. Equal suspicions give one finding. */
export class Suspicions implements Inspection {
  readonly #groups = new Map<string, Group>();
  readonly #totals: Totals;
  readonly #cells: CellChecks | undefined;

  constructor(columns: readonly ValueColumn[], cells?: CellChecks) {
    this.#totals = new Totals(columns);
    this.#cells = cells;
  }

  add(row: Row): void {
    const { damages, effects } = this.#cells ?? {};
    const ofFlags = row.mistakes.length > 0 ? [] : (effects?.suspicionsOf(row) ?? []);
    for (const each of [...this.#totals.suspicionsOf(row), ...(damages?.suspicionsOf(row) ?? []), ...ofFlags])
      this.#note(row.number, each);
  }

  notes(): string[] {
    return this.#cells?.effects.ranges() ?? [];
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
