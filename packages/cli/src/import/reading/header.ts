import { parse } from "csv-parse/sync";
import { markedText } from "../../output/csv-text.ts";
import { UsageError } from "../../output/failure.ts";
import { type CellReader, cellReaderOf } from "./cells.ts";
import type { Shape } from "./shape.ts";
import { isReasonHeading, quoted, type ReadingOptions } from "./table.ts";

const SEPARATORS = [",", ";", "\t", "|"];
const HEADER_ROW_MAX = 50;
/** A heading that a shell passes on from between quotation marks. Advice names any other by its position. */
const FITS_SHELL = /^[^"$`!\\\p{C}]{1,60}$/u;

const QUOTING = {
  loose: { relax_quotes: true },
  padded: { trim: true },
  backslash: { escape: "\\" },
  none: { quote: false },
};

/** Makes the parser give one record for each row of a spreadsheet. */
export function parserOptions({ quotes }: ReadingOptions): object {
  return { relax_column_count: true, record_delimiter: ["\r\n", "\n", "\r"], ...(quotes && QUOTING[quotes]) };
}

/** The row that names the columns. */
export interface Header {
  readonly separator: string;
  /** 0 if `--header` gives the cells. */
  readonly number: number;
  readonly cells: readonly string[];
  /** Whether a space follows each separator, and so belongs to no value. */
  readonly isPadded: boolean;
}

/** A column of a CSV file. One without a member is left out. */
export interface Column {
  readonly heading: string;
  readonly member?: {
    readonly path: readonly string[];
    readonly read: CellReader;
    /** As `read`, but without any flag. */
    readonly readPlain: CellReader;
    /** Whether a cell may stand for no value. */
    readonly mayLack: boolean;
  };
}

/** What a row's value has for a column. */
export function valueIn(row: unknown, { member }: ValueColumn): unknown {
  return member?.path.reduce<unknown>((parent, name) => Object(parent)[name], row);
}

/** Finds the separator and the first row with which the most cells name members. */
export function findHeader(beginning: string, row: Shape, options: ReadingOptions): Header {
  if (options.header !== undefined) return givenHeader(options.header.split(","), beginning, options);
  let best: Header | undefined;
  let most: number = 0;
  for (const [separator, records] of firstRecords(beginning, options)) {
    for (const [at, cells] of records.entries()) {
      const names = cells.map((cell) => memberOf(headingOf(cell), row, options)?.path[0]);
      const count = row.memberNames.filter((name) => names.includes(name)).length;
      if (count > most) {
        best = { separator, number: at + 1, cells, isPadded: isPadded(separator, cells) };
        most = count;
      }
    }
  }
  if (best !== undefined) return best;
  throw new UsageError(
    `none of the first ${HEADER_ROW_MAX} rows is a header: name the columns ${row.memberNames.join(", ")}, or give --column HEADING=MEMBER. For a file without a header, list its columns in --header`,
  );
}

/** The separator is the one that comes closest to giving each heading a cell. */
function givenHeader(cells: readonly string[], beginning: string, options: ReadingOptions): Header {
  const scoreOf = (records: string[][]): number =>
    records.reduce(
      (sum, { length }) => sum + Math.min(length, cells.length) + Number(length === cells.length),
      0,
    );
  const [best, next] = firstRecords(beginning, options).sort(
    ([, one], [, other]) => scoreOf(other) - scoreOf(one),
  );
  if (best && next && cells.length > 1 && scoreOf(best[1]) === scoreOf(next[1]))
    throw new UsageError(
      `${quoted(best[0])} and ${quoted(next[0])} fit --header equally well: give --separator`,
    );
  return { separator: best?.[0] ?? ",", number: 0, cells, isPadded: false };
}

function firstRecords(
  beginning: string,
  options: ReadingOptions,
): [separator: string, records: string[][]][] {
  const lenient = { relax_quotes: true, skip_records_with_error: true, to: HEADER_ROW_MAX };
  return (options.separator === undefined ? SEPARATORS : [options.separator]).map((delimiter) => [
    delimiter,
    parse(beginning, { ...parserOptions(options), ...lenient, delimiter }),
  ]);
}

/** Gives each heading its member. Throws if a column would be lost, or a member has no column or two. */
export function columnsOf({ cells, number }: Header, row: Shape, options: ReadingOptions): Column[] {
  const place = number === 0 ? "--header" : `row ${number}`;
  const columns = headingsOf(cells, options).map((heading, at): Column => {
    if (heading === "" || isReasonHeading(heading) || options.ignore?.includes(heading)) return { heading };
    const found = memberOf(heading, row, options);
    if (found) {
      const { path, shape } = found;
      const readers = { read: cellReaderOf(shape, options), readPlain: cellReaderOf(shape, {}) };
      return { heading, member: { ...readers, path, mayLack: shape.mayLack } };
    }
    if (options.ignoreOthers && !options.column?.has(heading)) return { heading };
    const name = FITS_SHELL.test(heading) ? heading : `#${at + 1}`;
    throw new UsageError(
      `${place}, column ${quoted(heading)}: the command takes only ${row.memberNames.join(", ")}: ` +
        `give --column "${name}=MEMBER" or --ignore "${name}", or --ignore-others for all such columns`,
    );
  });
  const paths = columns.flatMap(({ member }) => (member ? [member.path] : []));
  const twice = paths.find((path) => paths.some((other) => other !== path && beginsWith(other, path)));
  if (twice) {
    const last = 1 + columns.findLastIndex(({ member }) => member && beginsWith(member.path, twice));
    throw new UsageError(
      `${place} has two columns for ${twice.join(".")}: name one by its position, as in --ignore "#${last}" or --column "#${last}=MEMBER"`,
    );
  }
  const missing = row.memberNames.filter(
    (name) => row.member(name)?.isRequired && !paths.some(([first]) => first === name),
  );
  if (missing.length === 0) return columns;
  throw new UsageError(`${place} has no column for ${missing.join(", ")}, which the command needs`);
}

/** A column that a flag names by its position gets a heading such as #2, unless the file has that heading. */
function headingsOf(cells: readonly string[], { column, ignore }: ReadingOptions): string[] {
  return cells.map(headingOf).map((heading, at, all) => {
    const position = `#${at + 1}`;
    return (column?.has(position) || ignore?.includes(position)) && !all.includes(position)
      ? position
      : heading;
  });
}

/** Whether the path leads to the member `start`, or into it. */
export function beginsWith(path: readonly PropertyKey[], start: readonly string[]): boolean {
  return start.every((name, at) => path[at] === name);
}

function isPadded(separator: string, [, ...later]: readonly string[]): boolean {
  return separator !== "\t" && later.length > 0 && later.every((cell) => /^ +\S/.test(cell));
}

function headingOf(cell: string): string {
  // The search for the header keeps quotation marks that have spaces beside them.
  return markedText(cell) ?? cell.trim().replace(/^"([^"]*)"$/, "$1");
}

/** The member that a heading names, if any. */
export function memberOf(
  heading: string,
  row: Shape,
  { column }: ReadingOptions,
): { path: string[]; shape: Shape } | undefined {
  const name = column?.get(heading) ?? heading;
  const path: string[] = [];
  let shape: Shape | undefined = row;
  for (const step of declaredName(name, row) === undefined ? name.split(".") : [name]) {
    const member: string = declaredName(step, shape) ?? step;
    path.push(member);
    shape = shape.member(member);
    if (shape === undefined) return undefined;
  }
  return { path, shape };
}

function declaredName(name: string, { memberNames }: Shape): string | undefined {
  if (memberNames.includes(name)) return name;
  const alike = memberNames.filter((each) => folded(each) === folded(name));
  return alike.length === 1 ? alike[0] : undefined;
}

function folded(name: string): string {
  return name
    .normalize()
    .replaceAll(/[\s_-]/g, "")
    .toLowerCase();
}

/** A column without the readers of its cells, as JSON Lines has it too. */
export interface ValueColumn {
  readonly heading: string;
  readonly member?: { readonly path: readonly string[] };
}
