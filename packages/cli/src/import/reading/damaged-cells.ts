import type { DoubtKind } from "../doubts.ts";
import { protectedText } from "./cells.ts";
import type { Column } from "./header.ts";
import { quoted, type ReadingOptions, type Row, type Suspicion } from "./table.ts";

const EXPORT_AGAIN = "export the file again, and do not save it from a spreadsheet";
const MONTH = "(?:Jan|Feb|Mar|Mrz|Apr|Ma[iy]|Jun|Jul|Aug|Sep|O[ck]t|Nov|De[cz])";
/** Apostrophes, backticks and invisible characters. */
const GUARD = "['`‘’´\u200b-\u200f\u202a-\u202e]";
/** A spreadsheet keeps 15 digits of a number. */
const LONG_NUMBER = /^[1-9]\d{15,}$/;

/** A column, with the number of its cells that are filled, and of those that have a long number. */
interface CountedColumn extends Column {
  filled: number;
  long: number;
}

interface Damage {
  readonly kind: DoubtKind;
  readonly pattern: RegExp;
  /** Follows the quoted cell. */
  readonly message: (cell: string, column: Column, options: ReadingOptions) => string;
  /** Whether a sound column has this many such cells. */
  readonly isOrdinary?: (count: number, column: CountedColumn) => boolean;
}

const lostDigits = (): string => `may have lost all digits after the 15th: ${EXPORT_AGAIN}`;
const wasCode = (): string => `may be a code that was turned into a date: ${EXPORT_AGAIN}`;
const nullAdvice = (cell: string, { member }: Column): string =>
  member?.mayLack ? `if it stands for no value, give --null '${cell}'` : "correct it";

const DAMAGES: readonly Damage[] = [
  {
    kind: "digits",
    pattern: /^\d(?:[.,]\d+)?[Ee]\+(?:1[1-9]|[2-9]\d)$/,
    message: () => `looks like a long number that has lost digits: ${EXPORT_AGAIN}`,
  },
  {
    kind: "digits",
    pattern: /^[1-9]\d{13}[1-9]0{3,}$/,
    message: lostDigits,
    // One of a thousand sound numbers ends with three zeros.
    isOrdinary: (count, { long }) => 10 * count < long,
  },
  {
    kind: "digits",
    pattern: /^[1-9]\d{13}[1-9]00?$/,
    message: lostDigits,
    // One of ten sound numbers ends with a zero, and one of ten rounded numbers has another before it.
    isOrdinary: (count, { long }) => count < 3 || 3 * count < 2 * long,
  },
  { kind: "codes", pattern: new RegExp(`^\\d\\d?(?:-|\\. )${MONTH}$`), message: wasCode },
  {
    kind: "codes",
    pattern: new RegExp(`^${MONTH}-\\d\\d$`),
    message: wasCode,
    // A column of months.
    isOrdinary: (count, { filled }) => count === filled,
  },
  {
    kind: "errors",
    pattern: /^#(?:#{3,}|N\/A|NV|DIV\/0!|\p{Lu}{3,}[!?])$/u,
    message: (cell, column) => `is an error of a spreadsheet: ${nullAdvice(cell, column)}`,
  },
  {
    kind: "nulls",
    pattern: /^(?:NULL|\\N|\(null\))$/,
    message: (cell, column) => `is read as a text: ${nullAdvice(cell, column)}`,
  },
  {
    kind: "guards",
    pattern: new RegExp(`^(?:${GUARD}+(?=\\D*\\d{4})[A-Z\\d][\\w -]*${GUARD}*|\\d{6,}${GUARD}+)$`),
    message: () => "keeps a mark that may only guard it against spreadsheets: remove that mark",
  },
  {
    kind: "encoding",
    pattern: /Ã[\u0080-\u00bfŸ„–œ]|â€|\ufffd/,
    message: (_cell, _column, { encoding }) =>
      `seems to have been read in a wrong encoding: ${encoding ? "try it without --encoding" : "export the file again, as UTF-8"}`,
  },
];
const ANY_DAMAGE = new RegExp(DAMAGES.map(({ pattern }) => pattern.source).join("|"), "u");

/** Follows the rows of a CSV file, and finds the cells that a spreadsheet or an export has damaged. */
export class DamagedCells {
  readonly #columns: CountedColumn[];
  readonly #options: ReadingOptions;

  constructor(columns: readonly Column[], options: ReadingOptions) {
    this.#columns = columns.map((column) => ({ ...column, filled: 0, long: 0 }));
    this.#options = options;
  }

  /** Takes the next row. */
  suspicionsOf({ cells = [], mistakes }: Row): Suspicion[] {
    const found: Suspicion[] = [];
    this.#columns.forEach((column, at) => {
      const whole = cells[at] ?? "";
      const cell = whole.trim();
      if (!column.member || cell === "" || this.#options.null?.includes(cell)) return;
      column.filled += 1;
      if (LONG_NUMBER.test(cell)) column.long += 1;
      if (!ANY_DAMAGE.test(cell) || mistakes.some((each) => each.column === column.heading)) return;
      found.push(...this.#suspicionsOfCell(whole, column, at));
    });
    return found;
  }

  #suspicionsOfCell(whole: string, column: CountedColumn, at: number): Suspicion[] {
    const cell = whole.trim();
    return DAMAGES.flatMap(({ kind, pattern, message, isOrdinary }, index) => {
      if (!pattern.test(kind === "guards" ? (protectedText(whole) ?? cell) : cell)) return [];
      return {
        kind,
        topic: `${at} ${index}`,
        column: column.heading,
        message: `${quoted(cell)} ${message(cell, column, this.#options)}`,
        isOrdinary: isOrdinary && ((count: number) => isOrdinary(count, column)),
      };
    });
  }
}
