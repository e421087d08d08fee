import type { Acceptance, DoubtKind } from "../doubts.ts";

/** How the user says that the file is to be read. */
export interface ReadingOptions extends Acceptance {
  readonly encoding?: string;
  readonly separator?: string;
  readonly decimal?: "point" | "comma";
  /** Texts beside a number that are left out, and those that make it negative. */
  readonly unit?: readonly string[];
  readonly negative?: readonly string[];
  /** The cells that stand for no value. */
  readonly null?: readonly string[];
  readonly dates?: "dmy" | "mdy" | "ymd";
  /** The first of the hundred years that two digits can mean. */
  readonly firstYear?: number;
  readonly serialDates?: "1900" | "1904";
  readonly dropTime?: boolean;
  /** The zones that abbreviations in capitals stand for, and under "" the zone of times that have none. */
  readonly timeZone?: ReadonlyMap<string, string>;
  /** The members that headings stand for. */
  readonly column?: ReadonlyMap<string, string>;
  readonly ignore?: readonly string[];
  readonly ignoreOthers?: boolean;
  /** The headings of a file without a header, with commas. */
  readonly header?: string | undefined;
  readonly quotes?: "loose" | "padded" | "backslash" | "none" | undefined;
  readonly raggedRows?: boolean;
  /** A row with one of these cells is left out. */
  readonly skipRow?: readonly string[];
  readonly fromRow?: number;
  readonly toRow?: number;
  readonly typesOnly?: boolean;
}

/** What is wrong with a row, or with one of its cells. */
export interface Mistake {
  readonly column?: string | undefined;
  readonly message: string;
}

/** A row of a file. `value` is complete only if there are no mistakes. */
export interface Row {
  /** As a spreadsheet counts: with the title, the header and empty rows. */
  readonly number: number;
  readonly value: unknown;
  /** In JSON Lines, those of the members that the command names. */
  readonly cells?: readonly string[];
  /** The row as the file has it. Only under `--quotes backslash`. */
  readonly source?: string | undefined;
  readonly mistakes: readonly Mistake[];
  /** The row's line in a file of refused rows. */
  refusedLine(heading: string, reason: string): string;
}

/** What may be wrong with a row that fits the schema. */
export interface Suspicion extends Mistake {
  readonly kind: DoubtKind;
  /** Suspicions of one kind and topic are shown as one. */
  readonly topic: string;
  /** Asked after the last row: whether a sound file has this many suspicions of the topic. */
  readonly isOrdinary?: ((count: number) => boolean) | undefined;
}

/** The first suspicion of a topic, with the number of its row. */
export type Finding = Suspicion & Pick<Row, "number">;

/** Looks at all rows in their order, for what is no mistake and may still be wrong. */
export interface Inspection {
  add(row: Row): void;
  findings(): Finding[];
  /** What the flags have done, for the user to check. */
  notes(): string[];
}

/** The rows of a file in one of the formats. */
export interface Table {
  /** How the file is read, for the user. */
  readonly summary: string;
  /** The heading of the reasons, if this is a file of refused rows. */
  readonly reasonHeading: string | undefined;
  /** Reads the file from its beginning, some rows at a time. */
  rows(): AsyncIterable<readonly Row[]>;
  inspect?(): Inspection;
  /** The heading of the column that has this member. */
  columnOf(path: readonly PropertyKey[]): string | undefined;
  /** What precedes the rows in a file of refused rows. */
  refusedHeader(heading: string): string;
}

/** A cell has no value of its column's type. The message follows the quoted cell. */
export class CellError extends Error {}

/** The most bytes of a row as JSON. A call may have 512 KiB. */
export const ROW_BYTES_MAX = 500_000;

/** The heading of the reasons. It names the import, so that importing the refused rows is another import. */
export function reasonHeadingOf(importId: string): string {
  return `refused_${importId.slice(0, 12)}`;
}

/** Whether {@link reasonHeadingOf} has made this heading. */
export function isReasonHeading(heading: string): boolean {
  return /^refused_[\da-f]{12}$/.test(heading);
}

/** A cell as the value of a flag, in quotes that a shell removes. */
export function shellWord(text: string): string {
  return /["$`!\\]/.test(text) ? `'${text.replaceAll("'", "'\\''")}'` : `"${text}"`;
}

/** A text of the file in quotes, shortened for a message. */
export function quoted(text: string): string {
  return JSON.stringify(text.length > 60 ? `${text.slice(0, 60)}…` : text);
}
