// A spreadsheet runs a cell that looks like a formula, and turns 007 into 7, whether the cell is quoted or not.
// Such a text gets an apostrophe in front, which `markedText` removes again.

import { unlessFailing } from "@destiny/core/kernel/thrown";
import { printable, safeJson, unicodeEscape } from "./user-text.ts";

const MARK = "'";
/** A spreadsheet keeps 15 digits of a number. */
const LONG_NUMBER_MIN = 1e15;
/** Formulas, error values, JSON, constants, and the empty or padded texts that a reader of CSV may drop or trim. */
const SPECIAL = /^[=+\-@＝＋－＠#"[{\s]|\s$|^(?:true|false|null|)$/i;
/** The letters that a number, a date or a time may have. */
const NUMBER_WORDS = /(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]{0,6}|[ap]m|(?<=\d)[etz]/gi;
/** Begins a formula in a spreadsheet that expects another separator, and therefore ignores the quotes. */
const INNER_FORMULA = /([;\t\n][ "]*)([=+\-@＝＋－＠])/g;

/** A line of CSV with its line end. An undefined value is an empty cell, and any other that is no text is JSON. */
export function csvLine(values: readonly unknown[]): string {
  return joinCells(values.map(csvCell), ",");
}

/** A line of these cells with its line end, and with quotes where a cell needs them. */
export function joinCells(cells: readonly string[], separator: string): string {
  const enclose = (cell: string): string =>
    /[",;\s]/.test(cell) || cell.includes(separator) ? `"${cell.replaceAll('"', '""')}"` : cell;
  return `${cells.map(enclose).join(separator)}\n`;
}

/** The content of a value's cell, before any quotes. Neither a spreadsheet nor a terminal acts on it. */
export function csvCell(value: unknown): string {
  if (value === undefined) return "";
  if (typeof value === "number" && Math.abs(value) >= LONG_NUMBER_MIN) return MARK + value;
  // Where a point separates thousands, 1.234 would be 1234.
  if (typeof value === "number") return String(value).replace(/^-?\d{1,3}\.\d{3}$/, "$&0");
  if (typeof value !== "string") return jsonCell(value);
  if (needsEscapes(value)) return MARK + jsonCell(value);
  return needsMark(value) ? MARK + value : value;
}

/** The exact text of a cell that {@link csvCell} has marked; undefined for any other, such as `'s-Hertogenbosch`. */
export function markedText(cell: string): string | undefined {
  if (!(cell.startsWith(MARK) && needsMark(cell))) return undefined;
  const text = cell.slice(MARK.length);
  return unlessFailing(() => (text.startsWith('"') ? JSON.parse(text) : text));
}

function needsMark(text: string): boolean {
  const bare = text.replace(/^'+/, "");
  return SPECIAL.test(bare) || (/\p{Nd}/u.test(bare) && !/\p{L}/u.test(bare.replaceAll(NUMBER_WORDS, "")));
}

function needsEscapes(text: string): boolean {
  const line = text.replaceAll("\n", "");
  return (
    text.startsWith('"') ||
    // Banks put an apostrophe on both sides of a number.
    (text.endsWith(MARK) && needsMark(text)) ||
    printable(line) !== line ||
    /\p{Cs}/u.test(text) ||
    text.search(INNER_FORMULA) >= 0
  );
}

function jsonCell(value: unknown): string {
  return safeJson(value).replaceAll(INNER_FORMULA, (_, before, sign) => before + unicodeEscape(sign));
}
