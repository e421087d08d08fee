// A doubt concerns rows that fit the command, and are probably not what the user means. It changes no value.
import { UsageError } from "../output/failure.ts";

/** For each name that `--accept` takes, what it lets an import send. */
export const DOUBTS = {
  totals: "rows that look like totals",
  digits: "long numbers that a spreadsheet may have rounded",
  codes: "texts such as 2-Sep, which a spreadsheet may have made of a code",
  errors: "texts such as #REF!",
  nulls: "NULL as a text, and valid values that --null reads as no value",
  guards: "numbers that keep an apostrophe or a backtick",
  encoding: "letters that suggest a wrong encoding",
  quotes: "cells that --quotes may have misread",
  cells: "rows whose cells a separator in a value may have moved",
  units: "columns with several units",
  dates: "dates that --serial-dates or --drop-time may have misread",
  repeats: "rows that were imported before, once more under a new --name",
  "earlier-imports": "rows that cannot be compared with an earlier import",
} as const;

/** A name that `--accept` takes. */
export type DoubtKind = keyof typeof DOUBTS;

/** For reading a file that is not sent. */
export const ALL_DOUBTS = Object.keys(DOUBTS) as DoubtKind[];

/** The kinds of doubts that the user accepts. */
export interface Acceptance {
  readonly accept?: readonly DoubtKind[];
}

/** A doubt, with the sentence that shows it. */
export interface Doubt {
  readonly kind: DoubtKind;
  readonly text: string;
}

/** The line that shows a doubt. */
export function doubtLine({ kind, text }: Doubt, { accept }: Acceptance): string {
  return `${accept?.includes(kind) ? "accepted" : "doubt"} (${kind}): ${text}`;
}

/** Throws a {@link UsageError} unless the user has accepted the kind of each doubt. */
export function refuseDoubts(doubts: readonly Doubt[], { accept = [] }: Acceptance): void {
  const open = new Set(doubts.map(({ kind }) => kind)).difference(new Set(accept));
  if (open.size === 0) return;
  throw new UsageError(
    `the import has doubts: follow the advice above, or add --accept ${[...open]} to send all such rows as they are. Nothing was sent`,
  );
}
