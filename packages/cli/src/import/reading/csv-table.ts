import { pipeline } from "node:stream";
import { CsvError, parse } from "csv-parse";
import { csvCell, joinCells, markedText } from "../../output/csv-text.ts";
import { UsageError } from "../../output/failure.ts";
import { DamagedCells } from "./damaged-cells.ts";
import { FlagEffects } from "./flag-effects.ts";
import { beginsWith, type Column, columnsOf, findHeader, type Header, parserOptions } from "./header.ts";
import type { Shape } from "./shape.ts";
import type { SourceFile } from "./source-file.ts";
import { Suspicions } from "./suspicions.ts";
import {
  CellError,
  type Inspection,
  isReasonHeading,
  type Mistake,
  quoted,
  type ReadingOptions,
  ROW_BYTES_MAX,
  type Row,
  shellWord,
  type Table,
} from "./table.ts";

const QUOTES_ADVICE =
  '--quotes padded (for a tab or a space beside "), --quotes loose (for 24" or ="007" in a cell), --quotes backslash (for \\") or --quotes none';
/** Programs for DOS and for mainframes end a file with this character. */
const END_OF_FILE = "\x1a";

/** A record, with its text if the parser has the option `raw`. */
type Parsed = string[] | { readonly record: string[]; readonly raw: string };

/** The rows of a CSV file, with the types of a schema. */
export class CsvTable implements Table {
  readonly summary: string;
  readonly reasonHeading: string | undefined;
  readonly #file: SourceFile;
  readonly #header: Header;
  readonly #columns: readonly Column[];
  readonly #cellsMin: number;
  readonly #options: ReadingOptions;

  constructor(file: SourceFile, beginning: string, row: Shape, given: ReadingOptions) {
    // A file of refused rows has a header and standard quotes, whatever its source had.
    const options = beginning
      .split(/[\r\n]/, 1)[0]
      ?.split(/\W/)
      .some(isReasonHeading)
      ? { ...given, header: undefined, quotes: undefined }
      : given;
    this.#file = file;
    this.#header = findHeader(beginning, row, options);
    this.#columns = columnsOf(this.#header, row, options);
    this.#cellsMin = 1 + this.#columns.findLastIndex(({ heading }) => heading !== "");
    this.#options = options;
    this.reasonHeading = this.#columns.map(({ heading }) => heading).find(isReasonHeading);
    const { separator, number } = this.#header;
    this.summary = `CSV separated by ${quoted(separator)}, ${number === 0 ? "without a header" : `with the header in row ${number}`}`;
    if (options.ignoreOthers) this.summary += omissionsOf(this.#columns, row);
  }

  async *rows(): AsyncGenerator<Row[]> {
    const { separator: delimiter, cells: headings, isPadded } = this.#header;
    const parser = parse({
      ...parserOptions(this.#options),
      ...(isPadded && { ltrim: true }),
      delimiter,
      raw: this.#options.quotes === "backslash",
      max_record_size: ROW_BYTES_MAX,
    });
    // The parser builds an error for each record that has another length than the first, which may be a title.
    parser.write(`${delimiter.repeat(headings.length - 1)}\n`);
    // The loop gets the errors of both streams.
    pipeline(this.#file.texts(), parser, () => undefined);
    let number = -1;
    try {
      for await (const first of parser) {
        const rows: Row[] = [];
        for (let parsed: Parsed | null = first; parsed !== null; parsed = parser.read())
          rows.push(...this.#dataIn(++number, parsed));
        yield rows;
      }
    } catch (error) {
      throw error instanceof CsvError ? this.#explain(error) : error;
    }
  }

  inspect(): Inspection {
    return new Suspicions(this.#columns, {
      damages: new DamagedCells(this.#columns, this.#options),
      effects: new FlagEffects(this.#columns, this.#options),
    });
  }

  columnOf(path: readonly PropertyKey[]): string | undefined {
    const column = this.#columns.find(({ member }) => member && beginsWith(path, member.path));
    return column?.heading ?? (path.join(".") || undefined);
  }

  refusedHeader(last: string): string {
    return `\ufeff${this.#lineOf(({ heading }) => heading && csvCell(heading), last)}`;
  }

  /** Nothing for the header, a title or an empty row. */
  #dataIn(number: number, parsed: Parsed): Row[] {
    const cells = "raw" in parsed ? parsed.record : parsed;
    const header = this.#header.number;
    if (number === header || (cells[0] === END_OF_FILE && cells.length === 1) || !cells.some(isFilled))
      return [];
    const row = this.#rowOf(number, cells, "raw" in parsed ? parsed.raw : undefined);
    if (number > header) return [row];
    if (row.mistakes.length > 0 || cells.length < this.#cellsMin || cells.filter(isFilled).length < 2)
      return [];
    const message = `it fits the columns, and is above the header: move it, or give --from-row ${header} to leave it out`;
    return [{ ...row, mistakes: [{ message }] }];
  }

  #rowOf(number: number, cells: readonly string[], source: string | undefined): Row {
    const value = {};
    const message = this.#layoutMistakeOf(cells);
    const mistakes = message === undefined ? this.#fill(value, cells) : [{ message }];
    const refusedLine = (_: string, reason: string): string =>
      this.#lineOf((column, at) => safeCell(column, cells[at] ?? ""), reason);
    return { number, value, cells, source, mistakes, refusedLine };
  }

  #layoutMistakeOf(cells: readonly string[]): string | undefined {
    const columns = this.#columns;
    // Even an empty further cell can mean that a separator within a value has moved the others.
    if (!this.#options.raggedRows && (cells.length < this.#cellsMin || cells.length > columns.length))
      return `the header has ${columns.length} cells, and this row has ${cells.length}: if its values are in the right columns, give --ragged-rows`;
    if (cells.every((cell, at) => cell.trim() === (this.#header.cells[at]?.trim() ?? "")))
      return `it repeats the header: give --skip-row ${shellWord(cells.find(isFilled)?.trim() ?? "")}`;
    const at = cells.findIndex((cell, index) => !columns[index]?.heading && isFilled(cell));
    if (at < 0 || this.#options.ignore?.includes("")) return undefined;
    return `column ${at + 1} has a value and no heading: if a value has the separator in it, enclose that value in ". Otherwise add a heading, or give --ignore "" to leave such cells out`;
  }

  #fill(value: object, cells: readonly string[]): Mistake[] {
    const mistakes: Mistake[] = [];
    this.#columns.forEach(({ heading, member }, at) => {
      const cell = cells[at] ?? "";
      try {
        if (member !== undefined) setMember(value, member.path, member.read(cell));
      } catch (error) {
        if (!(error instanceof CellError)) throw error;
        mistakes.push({ column: heading, message: `${cell ? quoted(cell) : "the cell"} ${error.message}` });
      }
    });
    return mistakes;
  }

  #lineOf(cellOf: (column: Column, at: number) => string, last: string): string {
    const cells = this.#columns.flatMap((each, at) =>
      isReasonHeading(each.heading) ? [] : cellOf(each, at),
    );
    return joinCells([...cells, csvCell(last)], this.#header.separator);
  }

  #explain({ code, records, index }: CsvError): UsageError {
    const heading = this.#columns[Number(index)]?.heading;
    const place = `row ${records}, column ${heading ? quoted(heading) : Number(index) + 1}`;
    return new UsageError(
      code === "CSV_MAX_RECORD_SIZE"
        ? `${place}: the row has more than ${ROW_BYTES_MAX} bytes, or a quotation mark is not closed`
        : `${place}: a quotation mark is misplaced or not closed: enclose the whole cell in ", and double each " in it, or give ${QUOTES_ADVICE}`,
    );
  }
}

/** A column that `--ignore-others` leaves out may be meant for an optional member. */
function omissionsOf(columns: readonly Column[], { memberNames }: Shape): string {
  const ignored = columns.filter(({ heading, member }) => heading !== "" && !member);
  if (ignored.length === 0) return "";
  const unfilled = memberNames.filter((name) => !columns.some(({ member }) => member?.path[0] === name));
  const lacking = unfilled.length > 0 ? `. No column gives ${unfilled.join(", ")}` : "";
  return `. These columns are left out: ${ignored.map(({ heading }) => quoted(heading)).join(", ")}${lacking}`;
}

function isFilled(cell: string): boolean {
  return cell.trim() !== "";
}

/** A cell with the same value that no spreadsheet runs. A number keeps its notation, so the same flags apply. */
function safeCell({ member }: Column, cell: string): string {
  if (cell === "") return cell;
  const value = member === undefined ? (markedText(cell) ?? cell) : member.read(cell);
  return typeof value === "number" && !Number.isInteger(value) ? cell.trim() : csvCell(value);
}

function setMember(row: object, path: readonly string[], value: unknown): void {
  if (value === undefined) return;
  let parent = row as Record<string, unknown>;
  path.forEach((name, at) => {
    if (!Object.hasOwn(parent, name)) parent[name] = at === path.length - 1 ? value : {};
    parent = parent[name] as Record<string, unknown>;
  });
}
