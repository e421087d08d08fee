import { createHash } from "node:crypto";
import { decodeJson } from "@destiny/core/service/values/canonical-json";
import { uploadedIn } from "@destiny/core/service/values/declared/what-has-left";
import { UsageError } from "../../output/failure.ts";
import { counted } from "../../output/print.ts";
import { doubtLine, refuseDoubts } from "../doubts.ts";
import type { Argument } from "./argument.ts";
import { CsvTable } from "./csv-table.ts";
import { JsonTable } from "./json-table.ts";
import { SourceFile } from "./source-file.ts";
import { type Mistake, quoted, type ReadingOptions, ROW_BYTES_MAX, type Row, type Table } from "./table.ts";

const SHOWN_MAX = 20;

const LEFT_OUT_MAX = 10;

/** A file all of whose rows fit the command. */
export interface CheckedFile {
  readonly table: Table;
  readonly count: number;
  /** Covers the rows' values, so it stays the same if the file is saved in another notation. */
  readonly digest: string;
  /** Reads the checked rows again. */
  rows(): AsyncIterable<readonly Row[]>;
}

/** Takes the lines for the user. An update replaces the one before it. */
export interface Reporter {
  line(text: string): void;
  update(text: string): void;
}

/** Shows nothing. */
export const SILENT: Reporter = { line: () => undefined, update: () => undefined };

/** A digest of the file's rows, the command and `--name`. */
export function fileIdOf({ digest }: CheckedFile, command: string, name = ""): string {
  return createHash("sha256")
    .update(JSON.stringify([digest, command, name]))
    .digest("hex");
}

/** Reads the whole file. Reports the first mistakes and doubts. Throws a {@link UsageError} unless it has only accepted doubts. */
export async function checkFile(
  path: string,
  argument: Argument,
  options: ReadingOptions,
  reporter: Reporter,
): Promise<CheckedFile> {
  const table = await openTable(new SourceFile(path, options.encoding), argument, options);
  const { fromRow = 0, toRow = Number.POSITIVE_INFINITY, skipRow } = options;
  const isChosen = ({ number, cells }: Row): boolean =>
    number >= fromRow &&
    number <= toRow &&
    !(skipRow && cells?.some((cell) => skipRow.includes(cell.trim())));
  async function* rows(): AsyncGenerator<Row[]> {
    for await (const some of table.rows()) yield some.filter(isChosen);
  }
  const inspection = table.inspect?.();
  const samples = new RowSamples(options);
  const hash = createHash("sha256").update(table.reasonHeading ?? "");
  let count = 0;
  let all = 0;
  let wrong = 0;
  let lastFitting = 0;
  let lastWrong = 0;
  let uploaded: string | undefined;
  const check = (row: Row): string => {
    const json = JSON.stringify(row.value ?? null);
    const mistakes = mistakesOf(row, json, argument);
    const issues = mistakes.length > 0 || options.typesOnly ? [] : argument.issuesOf(row.value);
    mistakes.push(
      ...issues.slice(0, SHOWN_MAX).map(({ path, message }) => ({ column: table.columnOf(path), message })),
    );
    for (const mistake of mistakes) if (++wrong <= SHOWN_MAX) reporter.line(lineOf(row, mistake));
    if (mistakes.length === 0) lastFitting = row.number;
    else lastWrong = row.number;
    uploaded ??= uploadedIn(row.value);
    inspection?.add(row);
    samples.addChosen(row, json);
    return `\n${json}`;
  };
  for await (const read of table.rows()) {
    const some = read.filter(isChosen);
    all += read.length;
    samples.addLeftOut(read.filter((row) => !isChosen(row)));
    hash.update(some.map(check).join(""));
    count += some.length;
    reporter.update(`${counted(count, "row")} checked`);
  }
  const doubts = (inspection?.findings() ?? []).map((each) => ({ ...each, text: lineOf(each, each) }));
  const notes = [...(inspection?.notes() ?? []), ...samples.lines()];
  for (const line of [...doubts.map((each) => doubtLine(each, options)), ...notes]) reporter.line(line);
  if (skipRow || options.toRow || all > count) reporter.line(`${counted(all - count, "row")} left out`);
  if (lastFitting > 0 && lastWrong > lastFitting && inspection)
    reporter.line(`if only totals or remarks follow row ${lastFitting}, give --to-row ${lastFitting}`);
  if (wrong > 0) throw mistakesError(path, wrong, uploaded);
  refuseDoubts(doubts, options);
  return { table, count, digest: hash.digest("hex"), rows };
}

function mistakesError(path: string, count: number, uploaded: string | undefined): UsageError {
  const shown = count > SHOWN_MAX ? `, of which ${SHOWN_MAX} are shown` : "";
  const sent = uploaded === undefined ? "Nothing was sent" : `No row was sent. ${uploaded}`;
  return new UsageError(`${path} has ${counted(count, "mistake")}${shown}. ${sent}`);
}

async function openTable(file: SourceFile, { row }: Argument, options: ReadingOptions): Promise<Table> {
  const beginning = await file.beginning();
  if (beginning === "") throw new UsageError(`${file.path} is empty`);
  if (/\.(jsonl?|ndjson)$/i.test(file.path) || /^\s*\{\s*"/.test(beginning))
    return new JsonTable(file, beginning, row, options);
  if (row.memberNames.length > 0) return new CsvTable(file, beginning, row, options);
  throw new UsageError(
    "the command has no schema that names columns: give it one such as z.object({ … }), or import a file that ends with .jsonl",
  );
}

function mistakesOf({ mistakes, value }: Row, json: string, argument: Argument): Mistake[] {
  if (mistakes.length > 0) return [...mistakes];
  const plain = argument.plainValueOf(value);
  if (plain !== undefined) return [{ message: plain }];
  // A short row cannot be nested too deeply, and JSON escapes a lone surrogate.
  if (json.length <= 128 && !/\\ud|__proto__/.test(json)) return [];
  const bytes = Buffer.from(json);
  if (bytes.length > ROW_BYTES_MAX) return [{ message: `it has more than ${ROW_BYTES_MAX} bytes as JSON` }];
  try {
    decodeJson(bytes);
    return [];
  } catch (error) {
    return [{ message: (error as Error).message }];
  }
}

function lineOf({ number }: Pick<Row, "number">, { column, message }: Mistake): string {
  return `row ${number}${column === undefined ? "" : `, column ${quoted(column)}`}: ${message}`;
}

/** Examples by which the user can check the flags that no schema can: `--encoding`, `--header`, and those that leave rows out. */
class RowSamples {
  readonly #options: ReadingOptions;
  #first: string | undefined;
  #letters: string | undefined;
  /** By which cells are filled and which have mistakes, because that tells totals and remarks from other rows. */
  readonly #leftOut = new Map<string, string>();

  constructor(options: ReadingOptions) {
    this.#options = options;
  }

  addChosen({ number }: Row, json: string): void {
    const { header, encoding } = this.#options;
    if (header !== undefined)
      this.#first ??= `row ${number} is read as data: ${quoted(json.replaceAll('"', ""))}`;
    if (encoding === undefined || this.#letters !== undefined) return;
    const [text] = /[^"]{0,20}\P{ASCII}[^"]{0,20}/u.exec(json) ?? [];
    if (text !== undefined)
      this.#letters = `row ${number} has ${quoted(text)}: if a letter is wrong, check --encoding`;
  }

  addLeftOut(rows: readonly Row[]): void {
    for (const { number, cells, mistakes } of rows) {
      if (cells === undefined || this.#leftOut.size >= LEFT_OUT_MAX) return;
      const skipped = cells.findIndex((cell) => this.#options.skipRow?.includes(cell.trim()));
      const kind = `${skipped} ${mistakes.length} ${cells.map((cell) => cell.trim() === "")}`;
      if (!this.#leftOut.has(kind))
        this.#leftOut.set(kind, `row ${number} is left out: ${quoted(cells.join(" | "))}`);
    }
  }

  lines(): string[] {
    return [this.#first ?? [], this.#letters ?? [], [...this.#leftOut.values()]].flat();
  }
}
