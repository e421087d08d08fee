// The header and the cells of a table that `destiny import` reads.
import assert from "node:assert/strict";
import { cellReaderOf } from "@destiny/cli/import/reading/cells";
import { columnsOf, findHeader } from "@destiny/cli/import/reading/header";
import { Shape } from "@destiny/cli/import/reading/shape";
import { CellError, type ReadingOptions } from "@destiny/cli/import/reading/table";
import { UsageError } from "@destiny/cli/output/failure";
import { textual } from "../codecs.ts";
import type { Parser, Parsers } from "../parser.ts";

type Schema = ConstructorParameters<typeof Shape>[0];

const DATE: Schema = { type: "string", format: "date" };
const TIME: Schema = { type: "string", format: "date-time" };
const ZONES = new Map([["", "Europe/Berlin"]]);
const ROW = new Shape({
  type: "object",
  properties: {
    id: { type: "integer" },
    place: { type: "object", properties: { city: { type: "string" } } },
  },
  required: ["id"],
});

const isDay = (value: unknown): boolean => new Date(`${value}`).toJSON()?.slice(0, 10) === value;
const isTime = (value: unknown): boolean =>
  isDay(`${value}`.slice(0, 10)) && !Number.isNaN(Date.parse(`${value}`));

/** A column whose values satisfy `isValid`, unless the cell is empty or marked as a text. */
function column(
  schema: Schema,
  options: ReadingOptions,
  isValid: (value: unknown) => boolean,
  samples: readonly string[],
): Parser {
  const read = cellReaderOf(new Shape(schema), options);
  const parse = (cell: string): unknown => {
    const value = read(cell);
    assert.ok(value === "" || isValid(value), `the cell is read as ${JSON.stringify(value)}`);
    return value;
  };
  return textual(parse, [CellError], samples);
}

/** The parsers of this target. */
export const PARSERS: Parsers = {
  header: textual(
    (text) => columnsOf(findHeader(text, ROW, {}), ROW, {}),
    [UsageError],
    ['Report\n"ID";place.city\r\n1;Graz\r\n'],
  ),
  integer: column({ type: "integer" }, { decimal: "point" }, Number.isSafeInteger, ["1,234", "-5"]),
  amount: column({ type: "number" }, { decimal: "comma", unit: ["€"], negative: ["CR"] }, Number.isFinite, [
    "1.234,5 €",
    "2,5 CR",
  ]),
  number: column({ type: "number" }, {}, Number.isFinite, ["1.5", "2e-3"]),
  boolean: column({ type: "boolean" }, {}, (value) => typeof value === "boolean", ["yes", "FALSE"]),
  date: column(DATE, {}, isDay, ["2027-03-01"]),
  "local date": column(DATE, { dates: "dmy", firstYear: 1950, serialDates: "1900", dropTime: true }, isDay, [
    "1.3.27",
    "01/03/2027 14:30",
    "46447",
  ]),
  time: column(TIME, { dates: "mdy", timeZone: ZONES, serialDates: "1904" }, isTime, [
    "2027-03-01T14:30:00.5Z",
    "3/1/2027 2:30 PM",
    "44985.5",
    "2027-03-01 14:30 Asia/Tokyo",
  ]),
  "any value": column({}, {}, (value) => value !== undefined, ['{"a":[1]}', "'007", '="a"']),
};
