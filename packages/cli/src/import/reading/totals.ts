import { type ValueColumn, valueIn } from "./header.ts";
import { type Finding, type Row, type Suspicion, shellWord } from "./table.ts";

const WORD =
  "(?:(?:grand |sub[ -]?)?total[es]?|totaal|sum|(?:gesamt|zwischen|end)?summe|gesamt(?:ergebnis|betrag)?|(?:opening|closing) balance|(?:anfangs|end)saldo)";
const LABEL = new RegExp(`^[\\s*]*${WORD}[\\s:*]*$`, "i");
/** As in "Total March" or "Vienna Total". A firm can have such a name, so the row must also have a sum. */
const LONGER_LABEL = new RegExp(`\\b${WORD}\\b`, "i");
/** With fewer rows above it, a row with a label is too often their sum by chance, as in 1, 2, 3. */
const SUMMED_MIN = 3;
/** Further labels are shown as one. */
const LABELS_MAX = 20;

interface SummedColumn extends ValueColumn {
  /** Of all rows, and of those since the last row of totals. */
  sum: number;
  subtotal: number;
  /** The numbers in those two sums. */
  summed: number;
  inSubtotal: number;
  filled: number;
}

/** Follows the rows of a file, and finds those that have totals. */
export class Totals {
  /** Present while the last row has no known label, and has the sum of the rows above it. */
  lastRow: Finding | undefined;
  readonly #columns: SummedColumn[];
  readonly #labels = new Set<string>();
  #rows = 0;

  constructor(columns: readonly ValueColumn[]) {
    this.#columns = columns.map((column) => ({
      ...column,
      sum: 0,
      subtotal: 0,
      summed: 0,
      inSubtotal: 0,
      filled: 0,
    }));
  }

  /** Takes the next row. */
  suspicionsOf(row: Row): Suspicion[] {
    const label = this.#labelOf(row);
    this.lastRow = label === undefined ? this.#asLastRow(row) : undefined;
    if (label === undefined) {
      this.#add(row);
      return [];
    }
    for (const column of this.#columns) Object.assign(column, { subtotal: 0, inSubtotal: 0 });
    if (this.#labels.size < LABELS_MAX) this.#labels.add(label);
    const message = `it looks like a row of totals: to leave it out, give --skip-row ${shellWord(label)}`;
    return [{ kind: "totals", topic: this.#labels.has(label) ? label : "", message }];
  }

  #labelOf({ cells = [], value }: Row): string | undefined {
    const labels = cells.filter((cell) => LONGER_LABEL.test(cell));
    const exact = labels.find((cell) => LABEL.test(cell));
    if (exact !== undefined || labels.length === 0) return exact?.trim();
    // A complete row with the amount of the one row above it is no sign of a sum.
    const summedMin = this.#gapIn(cells) < 0 ? 2 : 1;
    const hasSum = this.#columns.some((column) => {
      const amount = amountIn(value, column);
      if (column.summed >= summedMin && isSum(amount, column.sum)) return true;
      return column.inSubtotal >= summedMin && isSum(amount, column.subtotal);
    });
    return hasSum ? labels[0]?.trim() : undefined;
  }

  /** The first column that all rows above have filled, and this one has not; -1 for none. */
  #gapIn(cells: readonly string[]): number {
    return this.#columns.findIndex(({ filled }, at) => filled === this.#rows && !cells[at]);
  }

  #asLastRow({ number, value, cells = [] }: Row): Finding | undefined {
    const total = this.#columns.find((column) => isSum(amountIn(value, column), column.sum));
    if (total === undefined) return undefined;
    const gap = this.#gapIn(cells);
    if (total.summed + Number(gap === 0) < SUMMED_MIN) return undefined;
    // A complete row with a number that is no sum, such as its id or its price, is one like the others.
    const isOther = (column: SummedColumn, amount = amountIn(value, column)): boolean =>
      amount !== 0 && !isSum(amount, column.sum);
    if (gap < 0 && this.#columns.some((column) => isOther(column))) return undefined;
    const message = `${amountIn(value, total)} is the sum of the rows above: if this is a row of totals, give --to-row ${number - 1}`;
    return { kind: "totals", topic: "", number, column: total.heading, message };
  }

  #add({ value, cells = [] }: Row): void {
    this.#rows += 1;
    this.#columns.forEach((column, at) => {
      const amount = amountIn(value, column);
      if (cells[at]) column.filled += 1;
      column.summed += Number(amount !== 0);
      column.inSubtotal += Number(amount !== 0);
      column.sum += amount;
      column.subtotal += amount;
    });
  }
}

/** 0 for a cell without a number. */
function amountIn(row: unknown, column: ValueColumn): number {
  const value = valueIn(row, column);
  return typeof value === "number" ? value : 0;
}

function isSum(amount: number, sum: number): boolean {
  return amount !== 0 && Math.abs(sum / amount - 1) < 1e-9;
}
