import { type Collections, collection } from "@destiny/core/service/collections/collection";
import { duplicateKey, indexBuilding } from "@destiny/core/service/collections/errors";
import { defineService } from "@destiny/core/service/defining/define-service";
import type { ServiceVersion } from "@destiny/core/service/versions/versions";

/** The last two have one order in UTF-16, and the other in UTF-8. */
export const GROUPS: readonly string[] = ["a", "📦", "ｚ"];
/** Each group begins with the rows below this number. The sums of all rows need more than one step. */
export const ROWS = 350;
export const SEATS = 5;

/** Changes the rows `from` to `to - 1` of a group. No two batches have the same amount. */
export type Batch = {
  readonly kind: "set" | "add" | "delete";
  readonly group: string;
  readonly from: number;
  readonly to: number;
  readonly amount: number;
};

type Row = { amount: number; note: string };

const rows = collection<Row>().withIndexes({ parity: ({ amount }, key) => [key.slice(0, -3), amount % 2] });
const TABLES = {
  rows: rows.withSums("amount"),
  seats: collection<number>().withIndexes({ bySeat: { key: (seat) => seat, unique: true } }),
};
type State = Collections<typeof TABLES>;

function change({ rows }: State, { kind, group, from, to, amount }: Batch): void {
  for (let at = from; at < to; at += 1) {
    const key = group + `${at}`.padStart(3, "0");
    const row = rows.get(key);
    if (kind === "set") rows.set(key, { amount, note: "note".repeat((at * amount) % 40) });
    else if (kind === "delete") rows.delete(key);
    else if (row !== undefined) row.amount += amount;
  }
}

/** The count and sum of a group's rows, and of those with odd amounts. */
function scannedTotals({ rows }: State, group: string): number[] {
  const ranges = [rows.entries({ prefix: group }), rows.index("parity").entries({ equals: [group, 1] })];
  return ranges
    .map((range) => [...range])
    .flatMap((all) => [all.length, all.reduce((sum, [, row]) => sum + row.amount, 0)]);
}

/** As {@link scannedTotals}; null while background steps run. */
function storedTotals({ rows }: State, group: string): number[] | null {
  const all = { prefix: group };
  const odd = { prefix: [group, 1] as const };
  const index = rows.index("parity");
  try {
    return [rows.count(all), rows.sum("amount", all), index.count(odd), index.sum("amount", odd)];
  } catch (error) {
    if (indexBuilding.is(error)) return null;
    throw error;
  }
}

function takeSeat({ seats }: State, group: string, seat: number): boolean {
  try {
    seats.set(group, seat);
    return true;
  } catch (error) {
    if (duplicateKey.is(error)) return false;
    throw error;
  }
}

const COMMON = {
  name: "tables",
  initial(state: State) {
    for (const group of GROUPS) change(state, { kind: "set", group, from: 0, to: ROWS, amount: 1 });
  },
};

/** Has neither sums nor seats. */
export const FIRST: ServiceVersion = defineService({
  ...COMMON,
  collections: { rows },
  commands: {
    run(state: State, batch: Batch) {
      change(state, batch);
      return [state.rows.size, false];
    },
  },
  queries: { totals: scannedTotals, isBuilt: () => false, version: () => 1 },
} as never);

/** Gives the same totals. Each batch also asks for a seat for its group, which no other group may have. */
export const SECOND: ServiceVersion = defineService({
  ...COMMON,
  collections: TABLES,
  version: "2",
  previous: FIRST,
  fromPrevious: "unchanged",
  commands: {
    run(state: State, batch: Batch) {
      change(state, batch);
      return [state.rows.size, takeSeat(state, batch.group, batch.amount % SEATS)];
    },
  },
  queries: {
    totals: (state: State, group: string) => storedTotals(state, group) ?? scannedTotals(state, group),
    version: () => 2,
    isBuilt: (state: State) =>
      GROUPS.every((group) => `${storedTotals(state, group)}` === `${scannedTotals(state, group)}`),
  },
} as never);
