import { UsageError } from "../../output/failure.ts";
import { safeJson } from "../../output/user-text.ts";
import { readJson } from "./cells.ts";
import { type ValueColumn, valueIn } from "./header.ts";
import type { Shape } from "./shape.ts";
import type { SourceFile } from "./source-file.ts";
import { Suspicions } from "./suspicions.ts";
import {
  CellError,
  type Inspection,
  isReasonHeading,
  type Mistake,
  type ReadingOptions,
  ROW_BYTES_MAX,
  type Row,
  type Table,
} from "./table.ts";

/** The rows of a JSON Lines file. A refused row is written as `{ HEADING: reason, "row": row }`. */
export class JsonTable implements Table {
  readonly summary = "JSON Lines";
  readonly reasonHeading: string | undefined;
  readonly #file: SourceFile;
  readonly #shape: Shape;
  readonly #names: ReadonlySet<string>;
  readonly #columns: readonly ValueColumn[];
  readonly #options: ReadingOptions;

  constructor(file: SourceFile, beginning: string, row: Shape, options: ReadingOptions) {
    if (/^\s*[[{][ \t]*[\r\n]/.test(beginning))
      throw new UsageError(
        `${file.path} spreads JSON over several lines: give each row one line, as jq -c '.[]' does. Before version 1.7, jq rounds numbers of more than 15 digits`,
      );
    this.#file = file;
    this.#shape = row;
    this.#names = new Set(row.memberNames);
    this.#columns = [...this.#names].map((name) => ({ heading: name, member: { path: [name] } }));
    this.#options = options;
    this.reasonHeading = beginning.split('"', 2).find(isReasonHeading);
  }

  async *rows(): AsyncGenerator<Row[]> {
    let number = 0;
    let rest = "";
    const rowsOf = (line: string): Row[] => {
      number += 1;
      return line.trim() === "" ? [] : [this.#rowOf(number, line)];
    };
    for await (const text of this.#file.texts()) {
      const lines = (rest + text).split(/\r*\n|\r(?=[^\r\n])/);
      rest = lines.pop() ?? "";
      yield lines.flatMap(rowsOf);
      if (rest.length > 2 * ROW_BYTES_MAX)
        throw new UsageError(`row ${number + 1} has more than ${ROW_BYTES_MAX} bytes: give each row a line`);
    }
    yield rowsOf(rest);
  }

  inspect(): Inspection {
    return new Suspicions(this.#columns);
  }

  columnOf(path: readonly PropertyKey[]): string | undefined {
    return path.join(".") || undefined;
  }

  refusedHeader(): string {
    return "";
  }

  #rowOf(number: number, line: string): Row {
    const mistakes: Mistake[] = [];
    let row: unknown;
    try {
      row = readJson(line);
    } catch (error) {
      if (!(error instanceof CellError)) throw error;
      mistakes.push({ message: `the line ${error.message}` });
    }
    if (isObject(row) && Object.keys(row).some(isReasonHeading)) row = row["row"];
    const value = isObject(row) ? this.#membersOf(row, mistakes) : row;
    const refusedLine = (heading: string, reason: string) => `${safeJson({ [heading]: reason, row })}\n`;
    const cells = this.#columns.map((column) => cellOf(valueIn(value, column)));
    return { number, value, cells, mistakes, refusedLine };
  }

  #membersOf(row: object, mistakes: Mistake[]): object {
    const members = new Map<string, unknown>();
    for (const [column, value] of Object.entries(row)) {
      if (this.#options.ignore?.includes(column)) continue;
      const name = this.#options.column?.get(column) ?? column;
      if (members.has(name)) mistakes.push({ column, message: `the row has two values for ${name}` });
      if (!this.#names.has(name) && this.#shape.member(name) === undefined)
        mistakes.push({ column, message: "the command takes no such member: give --column or --ignore" });
      members.set(name, value);
    }
    return Object.fromEntries(members);
  }
}

/** A text or a number as a table would show it. Other values are no labels, but fill their cells. */
function cellOf(value: unknown): string {
  if (value === undefined || value === null) return "";
  return typeof value === "object" ? "…" : String(value);
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
