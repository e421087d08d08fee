import { addTo, amountsIn, NO_SUMS, type Total } from "../../state-tree/totals.ts";
import { encodeUtf8 } from "../../wire/utf8.ts";
import type { Range } from "../interface/collection-types.ts";
import { freezeClass } from "../values/freeze-class.ts";
import { countAccess } from "../values/function-guard.ts";
import { ACCESS_STEPS } from "../values/work.ts";
import type { EntryAccess } from "./entry-access.ts";
import { keyInRow, rowOf } from "./index-key.ts";
import { keysOfEntry } from "./key-lists.ts";
import { COLLECTION_LIMITS } from "./limits.ts";
import { boundsOf } from "./ranges.ts";
import type { Table } from "./table.ts";

/** What a row that a page passes over counts towards the page's limit, beside the entry that was read for it. */
const PASSED_ROW_BYTES = 128;

/** One reading of a range of an index with several keys. It meets each entry once, at its first row in the range. */
export class DistinctEntries {
  /** The text of the last row that {@link rows} has passed over, if it has ended early. */
  stoppedAt: string | undefined = undefined;
  readonly #table: Table;
  readonly #access: EntryAccess;
  readonly #id: number;
  readonly #range: Range;

  constructor(table: Table, access: EntryAccess, id: number, range: Range) {
    this.#table = table;
    this.#access = access;
    this.#id = id;
    this.#range = range;
  }

  /**
   * As `EntryAccess.rowsIn`. The last page of a wide range may have nothing but rows to pass over, so a page ends
   * before it needs more work than a call may do.
   */
  *rows(ahead: number, isPage = false): Generator<unknown> {
    const earlier = this.#earlierRows();
    const met = new Set<string>();
    let passedBytes = 0;
    for (const row of this.#access.rowsIn(this.#id, this.#range, ahead)) {
      countAccess(ACCESS_STEPS.listedEntry);
      const text = this.#access.textAt(row);
      const key = keyInRow(text);
      if (!met.has(key)) {
        met.add(key);
        const indexed = earlier && this.#table.indexed(key);
        if (!(indexed && rowsOfEntry(indexed.indexKeys.get(this.#id), key).some(earlier))) {
          yield row;
          continue;
        }
        passedBytes += indexed.bytes;
      }
      passedBytes += PASSED_ROW_BYTES;
      if (isPage && passedBytes > COLLECTION_LIMITS.pagePassedBytesMax) {
        this.stoppedAt = text;
        return;
      }
    }
  }

  *entries(ahead: number): Generator<unknown> {
    for (const row of this.rows(ahead)) yield this.#access.entryOfRow(row);
  }

  /** Goes through the range, because the tree's totals would count an entry once for each key. */
  total(withSums: boolean): Total {
    const total = { count: 0, sums: NO_SUMS };
    for (const row of this.rows(withSums ? Number.POSITIVE_INFINITY : 0)) {
      const amounts = withSums ? this.#table.indexed(keyInRow(this.#access.textAt(row))).amounts : "";
      addTo(total, 1, amounts === "" ? NO_SUMS : amountsIn(encodeUtf8(amounts)));
    }
    return total;
  }

  /** Tells whether earlier pages have had a row. Undefined if they cannot have had another row of an entry. */
  #earlierRows(): ((row: string) => boolean) | undefined {
    const { after, reverse } = this.#range;
    if (typeof after !== "string" || hasOneKey(this.#range)) return undefined;
    const [start, end] = boundsOf({ ...this.#range, after: undefined });
    return reverse
      ? (row) => row >= after && (end === undefined || row < end)
      : (row) => row >= start && row <= after;
  }
}
freezeClass(DistinctEntries);

/** Whether a range of rows comes from `equals`, and so has at most one row of each entry. */
export function hasOneKey({ prefix = "" }: Range): boolean {
  return prefix.endsWith(rowOf(" ", ""));
}

function rowsOfEntry(stored: string | undefined, key: string): string[] {
  return keysOfEntry(stored).map((each) => rowOf(each, key));
}
