// A user gives a flag because of one cell, and the flag applies to the whole file. This shows what else it has done.
import { unlessFailing } from "@destiny/core/kernel/thrown";
import { protectedText } from "./cells.ts";
import { doubtOfDate, SERIAL } from "./dates.ts";
import { type Column, valueIn } from "./header.ts";
import { quoted, type ReadingOptions, type Row, type Suspicion } from "./table.ts";

interface Reading {
  readonly cell: string;
  readonly value: number | string;
}

interface WatchedColumn extends Column {
  /** Whether a cell has had no value without the flags. */
  needsFlags?: boolean;
  least?: Reading;
  greatest?: Reading;
  /** The first number other than 0, and its unit. */
  amount?: { readonly cell: string; readonly unit: string };
  /** The first text, and whether it was read as a count of days. */
  notation?: { readonly cell: string; readonly isSerial: boolean };
}

/** The marks of databases and spreadsheets, which nobody means as a text. */
const NO_TEXT = /^(NULL|\\N|\(null\)|#.*)$/;
/** What stays of a file's quoting if `--quotes` names another rule, and rows that an open quotation mark has joined. */
const LEFT_QUOTES = /^".*"$|\\"|""|^(?=.*")(?=.*[\r\n])/s;
const QUOTED_TEXT = /"(?:[^"\\]|\\.)*"/gs;
/** The flags that change what a cell means. Without them, the check of a file is not slowed down. */
const READING_FLAGS = [
  "decimal",
  "unit",
  "negative",
  "null",
  "dates",
  "firstYear",
  "serialDates",
  "dropTime",
  "timeZone",
  "quotes",
  "raggedRows",
  "ignore",
] as const;

/** Follows the rows of a CSV file, and finds those that a flag may have misread. */
export class FlagEffects {
  readonly #columns: WatchedColumn[];
  readonly #options: ReadingOptions;
  readonly #hasFlags: boolean;
  #firstLength: number | undefined;

  constructor(columns: readonly Column[], options: ReadingOptions) {
    this.#columns = columns.map((column) => ({ ...column }));
    this.#options = options;
    this.#hasFlags = READING_FLAGS.some((name) => options[name] !== undefined);
  }

  /** Takes the next row that has no mistake. */
  suspicionsOf({ cells = [], value, source = "" }: Row): Suspicion[] {
    if (!this.#hasFlags) return [];
    const doubts = [this.#doubtOfLength(cells.length) ?? [], doubtOfBackslash(source) ?? []].flat();
    cells.forEach((text, at) => {
      const column = this.#columns[at];
      const cell = text.trim();
      const doubt = column?.member ? this.#doubtOfCell(column, cell, value) : this.#doubtOfRest(at, cell);
      if (doubt === undefined) return;
      doubts.push({
        kind: doubt.kind,
        topic: `${at} ${doubt.topic}`,
        column: column?.heading || undefined,
        message: `${quoted(cell)} ${doubt.message}`,
      });
    });
    return doubts;
  }

  /** The least and the greatest value of each column that has needed a flag. A wrong flag shows at those ends. */
  ranges(): string[] {
    const shown = (reading?: Reading): string => `${quoted(reading?.cell ?? "")} as ${reading?.value}`;
    return this.#columns
      .filter(({ needsFlags }) => needsFlags)
      .map(({ heading, least, greatest }) => {
        const ends = [...new Set([least, greatest])].map(shown).join(", up to ");
        return `column ${quoted(heading)}: the flags read ${ends}`;
      });
  }

  /** Further separators at the end of every row are harmless. */
  #doubtOfLength(length: number): Suspicion | undefined {
    this.#firstLength ??= length;
    if (length === this.#firstLength || Math.max(length, this.#firstLength) <= this.#columns.length)
      return undefined;
    const cause =
      "a separator within a value may have moved the cells of the longer row. Enclose such a value in quotation marks";
    return {
      kind: "cells",
      topic: "length",
      message: `it has ${length} cells, and the first row has ${this.#firstLength}: ${cause}`,
    };
  }

  #doubtOfRest(at: number, cell: string): Suspicion | undefined {
    const before = this.#columns[at - 1];
    if (this.#columns[at]?.heading || cell === "" || before?.member === undefined) return undefined;
    const message = `has no heading and is left out, but may be the rest of the value in ${quoted(before.heading)}`;
    return { kind: "cells", topic: "rest", message };
  }

  #doubtOfCell(column: WatchedColumn, cell: string, row: unknown): Suspicion | undefined {
    const { null: nulls, quotes } = this.#options;
    if (nulls?.includes(cell))
      return NO_TEXT.test(cell) || !isPlain(column, cell)
        ? undefined
        : {
            kind: "nulls",
            topic: cell,
            message: "is a valid value of this column, and --null reads it as no value",
          };
    if (quotes !== undefined && quotes !== "padded" && LEFT_QUOTES.test(cell))
      return {
        kind: "quotes",
        topic: "left",
        message: `has these quotation marks under --quotes ${quotes}: try another rule`,
      };
    return this.#doubtOfValue(column, cell, valueIn(row, column));
  }

  #doubtOfValue(column: WatchedColumn, cell: string, value: unknown): Suspicion | undefined {
    if (cell === "" || (typeof value !== "number" && typeof value !== "string")) return undefined;
    addToRange(column, { cell, value });
    if (typeof value === "number") return value === 0 ? undefined : this.#doubtOfUnit(column, cell);
    const text = protectedText(cell)?.trim() ?? cell;
    const message = column.needsFlags && doubtOfDate(text, value);
    return message ? { kind: "dates", topic: "value", message } : doubtOfNotation(column, text);
  }

  #doubtOfUnit(column: WatchedColumn, cell: string): Suspicion | undefined {
    const { unit: units = [], negative = [] } = this.#options;
    const [unit = ""] = units.filter((each) => cell.includes(each)).sort((a, b) => b.length - a.length);
    if (unit === "" && negative.some((each) => cell.includes(each))) return undefined;
    column.amount ??= { cell, unit };
    if (unit === column.amount.unit) return undefined;
    const message = `has another unit than ${quoted(column.amount.cell)}, and --unit converts nothing`;
    return { kind: "units", topic: unit, message };
  }
}

function isPlain({ member }: Column, cell: string): boolean {
  return unlessFailing(() => member?.readPlain(cell)) !== undefined;
}

function addToRange(column: WatchedColumn, reading: Reading): void {
  const { cell, value } = reading;
  column.needsFlags ||= !isPlain(column, cell);
  if (column.least === undefined || value < column.least.value) column.least = reading;
  if (column.greatest === undefined || value > column.greatest.value) column.greatest = reading;
}

/** A spreadsheet saves the date 041225 as 41225, which is also a count of days. */
function doubtOfNotation(column: WatchedColumn, cell: string): Suspicion | undefined {
  const isSerial = SERIAL.test(cell) && !isPlain(column, cell);
  column.notation ??= { cell, isSerial };
  if (isSerial === column.notation.isSerial) return undefined;
  const serial = quoted(isSerial ? cell : column.notation.cell);
  return {
    kind: "dates",
    topic: "notation",
    message: `has another notation than ${quoted(column.notation.cell)}: --serial-dates reads ${serial} as a count of days, but it may be a date that has lost a leading zero`,
  };
}

function doubtOfBackslash(source: string): Suspicion | undefined {
  const escapes = source.match(QUOTED_TEXT)?.join("").match(/\\./gs);
  const lost = escapes?.find((pair) => !/^\\["\\]/.test(pair));
  if (lost === undefined) return undefined;
  return {
    kind: "quotes",
    topic: "backslash",
    message: `--quotes backslash reads ${quoted(lost)} as ${quoted(lost.slice(1))}`,
  };
}
