import { parse } from "csv-parse/sync";

/** A table of times as a person or a spreadsheet program wrote it. */
export interface TimeTable {
  /** Names of the columns, in their order. */
  readonly names: readonly string[];
  readonly rows: readonly TimeRow[];
}

export interface TimeRow {
  readonly name: string;
  /** Where it ends in the file. */
  readonly line: number;
  /** One for each column; NaN for what is no number. */
  readonly times: readonly number[];
  /** As they were written. */
  readonly cells: readonly string[];
}

interface Line {
  readonly line: number;
  readonly cells: readonly string[];
}

/** In this order: a table with semicolons may have commas within its numbers. */
const DELIMITERS = ["\t", ";", ","];

/** Numbers without separators between thousands, and with them; the comma is for fractions in the last two. */
const NUMBER_FORMATS: readonly { readonly form: RegExp; readonly read: (text: string) => number }[] = [
  { form: /^\d+(\.\d+)?(e[+-]?\d+)?$/i, read: Number },
  { form: /^\d{1,3}(,\d{3})*(\.\d+)?$/, read: (text) => Number(text.replaceAll(",", "")) },
  { form: /^\d+(,\d+)?(e[+-]?\d+)?$/i, read: (text) => Number(text.replace(",", ".")) },
  {
    form: /^\d{1,3}(\.\d{3})*(,\d+)?$/,
    read: (text) => Number(text.replaceAll(".", "").replace(",", ".")),
  },
];

/**
 * Reads a table whose first line names the columns, and each other line a row and its times: separated by commas, semicolons or
 * tabs, quoted or not, with points or commas in fractions, with titles above and notes below. Throws an Error with the
 * line for what can be read in two ways.
 */
export function readTimeTable(text: string): TimeTable {
  // The parser takes the first line end that it meets for the only kind.
  const uniform = text.replaceAll(/\r\n?/g, "\n");
  const tables = DELIMITERS.map((delimiter) => tableOf(linesOf(uniform, delimiter)));
  const table = tables.find(({ names, rows }) => names.includes(rows[0]?.name ?? "")) ?? tables.at(-1);
  const { names = [], rows = [] } = table ?? {};
  const read = numberReader(rows);
  return { names, rows: rows.map((row) => ({ ...row, times: row.cells.map(read) })) };
}

/** Only lines with more than one cell filled: the others are titles, notes, or empty. */
function linesOf(text: string, delimiter: string): Line[] {
  const options = { delimiter, info: true, relax_quotes: true, relax_column_count: true } as const;
  const records = parse(text, { ...options, comment: "#", comment_no_infix: true }) as unknown as {
    readonly info: { readonly lines: number };
    readonly record: readonly string[];
  }[];
  return records
    .map(({ info, record }) => ({ line: info.lines, cells: record.map(clean) }))
    .filter(({ cells }) => cells.slice(1).some((cell) => cell !== ""));
}

/** One spelling for what looks the same: accents joined to their letters, and no spaces around. */
function clean(cell: string): string {
  return cell.normalize("NFC").trim();
}

function tableOf([head, ...lines]: readonly Line[]): { names: string[]; rows: Omit<TimeRow, "times">[] } {
  const cells = [...(head?.cells ?? [])];
  while (cells.at(-1) === "") cells.pop();
  // Some programs leave out the cell above the names of the rows.
  const names = lines.some((line) => sameLetters(line.cells[0], cells[0])) ? cells : cells.slice(1);
  const rows = lines.map(({ line, cells: [name = "", ...times] }) => {
    while (times.length > names.length && times.at(-1) === "") times.pop();
    return { name: columnOf(name, names), line, cells: times };
  });
  return { names, rows };
}

/** The heading of the column that a row's heading means: the same text, or else the same letters in another case. */
function columnOf(row: string, columns: readonly string[]): string {
  return columns.includes(row) ? row : (columns.find((column) => sameLetters(column, row)) ?? row);
}

function sameLetters(a = "", b = ""): boolean {
  return a.toUpperCase() === b.toUpperCase();
}

/** Reads numbers in the one format that all of them have. */
function numberReader(rows: readonly Pick<TimeRow, "line" | "cells">[]): (cell: string) => number {
  const filled = rows.flatMap(({ line, cells }) =>
    cells.map((cell) => ({ line, number: withoutUnit(cell) })),
  );
  const numbers = filled.filter(({ number }) => /^\d/.test(number));
  const [first, ...others] = NUMBER_FORMATS.filter(({ form }) =>
    numbers.every(({ number }) => form.test(number)),
  );
  const [plain] = NUMBER_FORMATS;
  if (first === undefined) return (cell) => Number(withoutUnit(cell) || Number.NaN);
  const unclear = numbers.find(({ number }) =>
    others.some(({ read }) => read(number) !== first.read(number)),
  );
  if (first !== plain && unclear !== undefined) {
    throw new Error(
      `line ${unclear.line}: "${unclear.number}" may be a fraction or thousands: write it without a separator or with a point`,
    );
  }
  return (cell) => {
    const number = withoutUnit(cell);
    return first.form.test(number) ? first.read(number) : Number.NaN;
  };
}

function withoutUnit(cell: string): string {
  return cell.replace(/\s*ms$/i, "");
}
