import { findJsonLoss } from "@destiny/core/kernel/json-loss";
import { unlessFailing } from "@destiny/core/kernel/thrown";
import { markedText } from "../../output/csv-text.ts";
import { readDate, readDateTime } from "./dates.ts";
import { readNumber } from "./numbers.ts";
import type { Shape } from "./shape.ts";
import { CellError, type ReadingOptions } from "./table.ts";

/** Gives a cell's value, or undefined for an absent member. Throws {@link CellError}. */
export type CellReader = (cell: string) => unknown;

const TRUE = /^(true|yes|y|t|1|wahr|vrai|verdadero|ja|j|oui|s[iíì]|x)$/i;
const FALSE = /^(false|no|n|f|0|falsch|faux|falso|nein|nee|non)$/i;
const NO_VALUE = /^(\(?null\)?|\\N|#?n[/.]?[av]\.?|nan|none|[-–—?]+|[0 ./:-]{6,})$/i;
const OUTER_TABS = /^\t+|(?<!\t)\t+$/g;
const NO_TYPE =
  "could be misread, because the schema names no type for this column: write a date like 2030-12-31, and import other values as JSON Lines";

/** The reader for a column of this shape. It undoes what `csvCell` does. */
export function cellReaderOf(shape: Shape, options: ReadingOptions): CellReader {
  const { types } = shape;
  const kinds = new Set([...types].map((type) => (type === "integer" ? "number" : type)));
  kinds.delete("null");
  const readValue = (kinds.size === 1 ? typedReaderOf : mixedReaderOf)(shape, options);
  const read = shape.mayLack ? withNullAdvice(readValue) : readValue;
  const takesText = types.has("string");
  const readMarked = takesText ? textReaderOf(shape, options) : read;
  const isEmpty = (cell: string): boolean => (takesText ? cell : cell.trim()) === "";
  return (cell) => {
    const marked = protectedText(cell);
    if (marked !== undefined) return readMarked(marked);
    if (options.null?.includes(cell.trim())) return nullValueOf(shape);
    if (isEmpty(cell)) return emptyValueOf(shape);
    return cell === "null" && shape.states("null") ? null : read(withoutGuardingTabs(cell));
  };
}

/** The text of a cell that is guarded against a spreadsheet's conversions, as `'007`, `'007'` and `="007"` are. */
export function protectedText(cell: string): string | undefined {
  if (!/^\s*['=]/.test(cell)) return undefined;
  const bare = cell.replace(OUTER_TABS, "");
  return enclosedText(cell.trim()) ?? markedText(bare) ?? /^="([^"]*)"$/.exec(bare)?.[1];
}

/** Shops put a tab before or behind a number, so that a spreadsheet takes it as a text. */
function withoutGuardingTabs(cell: string): string {
  if (!cell.includes("\t")) return cell;
  const bare = cell.replace(OUTER_TABS, "");
  return /\d/.test(bare) && !/[\t\n]/.test(bare) ? bare : cell;
}

/** What is between two apostrophes, if it needs a guard. */
function enclosedText(cell: string): string | undefined {
  return /^'[^'"]*'$/.test(cell) ? markedText(cell.slice(0, -1)) : undefined;
}

/** Parses JSON. Throws {@link CellError}, also if a number would be rounded or a member dropped. */
export function readJson(text: string): unknown {
  const value: unknown = unlessFailing(() => JSON.parse(text));
  if (value === undefined) throw new CellError("is not JSON");
  const loss = findJsonLoss(text);
  if (loss !== undefined) throw new CellError(loss.cause);
  return value;
}

function nullValueOf(shape: Shape): null | undefined {
  if (shape.states("null")) return null;
  if (!shape.isRequired) return undefined;
  throw new CellError("stands for no value (--null), and the command needs one");
}

/** Adds the flag to a mistake if the cell is a usual mark for no value. */
function withNullAdvice(read: CellReader): CellReader {
  return (cell) => {
    try {
      return read(cell);
    } catch (error) {
      if (!(error instanceof CellError && NO_VALUE.test(cell.trim()))) throw error;
      throw new CellError(
        `${error.message.split(":")[0]}: if it stands for no value, give --null '${cell.trim()}'`,
      );
    }
  };
}

function emptyValueOf(shape: Shape): unknown {
  if (!shape.isRequired) return undefined;
  if (shape.states("null")) return null;
  if (shape.states("string")) return "";
  throw new CellError("is empty, and the command needs a value");
}

function typedReaderOf(shape: Shape, options: ReadingOptions): CellReader {
  const { types } = shape;
  if (types.has("string")) return textReaderOf(shape, options);
  if (types.has("boolean")) return readBoolean;
  if (types.has("object") || types.has("array")) return readJson;
  return (cell) => readNumber(cell.trim(), options, !types.has("number"));
}

function textReaderOf(shape: Shape, options: ReadingOptions): CellReader {
  const { format, pattern } = shape.only("string") ?? {};
  if (format !== "date" && format !== "date-time") return (cell) => cell;
  const compiled = pattern === undefined ? undefined : new RegExp(pattern);
  if (format === "date") return (cell) => (compiled?.test(cell) ? cell : readDate(cell.trim(), options));
  return (cell) => readDateTime(cell.trim(), options, compiled);
}

/** A cell is JSON if that gives one of the column's types, and a text otherwise. */
function mixedReaderOf(shape: Shape, options: ReadingOptions): CellReader {
  const { types } = shape;
  const readText = textReaderOf(shape, options);
  const takesNumber = types.has("number") || types.has("integer");
  // The service may convert a value of such a type: a spreadsheet's day 45000 would become 45 seconds after 1970.
  const unstated = ["number", "boolean", "null"].filter((type) => types.has(type) && !shape.states(type));
  return (cell) => {
    const value: unknown = unlessFailing(() => JSON.parse(cell));
    const type = jsonTypeOf(value);
    if (unstated.includes(type)) throw new CellError(NO_TYPE);
    if (type === "number" && takesNumber) return readNumber(cell.trim(), options, false);
    if (value !== null && types.has(type)) return readJson(cell);
    // A schema that converts texts would read such a cell in its own notation.
    if (/^\s*[+-]?\d+([.,/-]\d+)+( |$)/.test(cell) && !/^\d{4}-/.test(cell))
      throw new CellError(
        "may be a number or a date, and the schema names no single type: put ' before a text",
      );
    return readText(cell);
  };
}

function jsonTypeOf(value: unknown): string {
  if (value === null) return "null";
  return Array.isArray(value) ? "array" : typeof value;
}

function readBoolean(cell: string): boolean {
  if (TRUE.test(cell.trim())) return true;
  if (FALSE.test(cell.trim())) return false;
  throw new CellError("is neither true nor false");
}
