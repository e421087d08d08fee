import { deflateSync, inflateSync } from "node:zlib";
import { UsageError } from "../../output/failure.ts";
import { counted } from "../../output/print.ts";
import type { Doubt } from "../doubts.ts";
import type { CheckedFile, Reporter } from "../reading/check-file.ts";
import { type KnownRows, Mark } from "./known-rows.ts";
import type { Identity } from "./row-digests.ts";

const SHOWN_MAX = 10;

/** What an import does with the rows that other imports had sent when it began. */
export interface Choice {
  /** A digest of all rows of the file, the command and `--name`. */
  readonly fileId: string;
  readonly identity: Identity;
  readonly repeats: boolean;
  /** The rows' marks, from {@link packMarks}. */
  readonly marks: string;
}

/** Marks as a short text. */
export function packMarks(marks: Uint8Array): string {
  return deflateSync(marks).toString("base64");
}

/** The marks of a choice; none for an import whose progress file has no choice. */
export function marksOf(choice: Choice | undefined): Uint8Array {
  return choice === undefined ? new Uint8Array() : inflateSync(Buffer.from(choice.marks, "base64"));
}

/** The number of rows with this mark, or else with any. */
export function countMarked(marks: Uint8Array, only?: number): number {
  return marks.reduce((sum, mark) => sum + Number(mark > 0 && mark === (only ?? mark)), 0);
}

/** The file without its marked rows. */
export function withoutMarked(file: CheckedFile, marks: Uint8Array): CheckedFile {
  async function* rows() {
    let at = 0;
    for await (const some of file.rows()) yield some.filter(() => !marks[at++]);
  }
  return { ...file, rows, count: file.count - countMarked(marks) };
}

/** Says which rows other imports have sent. */
export function reportKnown(known: KnownRows, { line }: Reporter): void {
  const { marks, sources } = known;
  if (countMarked(marks) === 0) return;
  line(
    `earlier imports with rows of this file: ${listOf(new Set(sources.map(({ file, day }) => `${file} on ${day}`)))}`,
  );
  for (const [mark, words] of [
    [Mark.Imported, "imported before"],
    [Mark.ImportedWithOtherValues, "imported before with other values"],
    [Mark.Uncertain, "perhaps imported by an unfinished import"],
  ] as const)
    if (marks.includes(mark))
      line(`${counted(countMarked(marks, mark), "row")} ${words}: ${rangesOf(known, mark)}`);
}

/** The doubts about earlier imports whose rows may be in the file without being recognised. */
export function doubtsOfEarlierImports(
  { withOtherIdentity }: KnownRows,
  unknown: readonly string[],
): Doubt[] {
  const texts = [
    withOtherIdentity.size > 0 &&
      `changed rows of ${listOf(withOtherIdentity)} count as new, because they were imported without this --identity: remove such rows from this file`,
    unknown.length > 0 &&
      `rows that an earlier version of Destiny has imported are not recognised, because the sheet of ${listOf(unknown)} has changed, is gone or needs other flags: ` +
        "put that sheet back as it was and repeat its command, or remove its imported rows from this file and move that progress file away",
  ];
  return texts.flatMap((text) => (text ? { kind: "earlier-imports", text } : []));
}

/** The doubt about a new `--name`, under which known rows would execute again. */
export function doubtsOfNewName({ marks }: KnownRows): Doubt[] {
  const known = countMarked(marks);
  const text = `${known} of ${counted(marks.length, "row")} would execute again under this --name: to leave those out, add --skip-imported`;
  return known === 0 ? [] : [{ kind: "repeats", text }];
}

/** For an import without a choice: throws if a row may execute twice. */
export function refuseKnown({ marks }: KnownRows, identity: Identity): void {
  const known = countMarked(marks);
  if (known === 0) return;
  const was = known === 1 ? "was" : "were";
  const caveat =
    identity.length > 0 ? "" : " Without --identity, a row with any changed value counts as new.";
  throw new UsageError(
    `${known} of ${counted(marks.length, "row")} ${marks.includes(Mark.Uncertain) ? "may have been" : was} imported before: ` +
      `add --skip-imported to send ${counted(marks.length - known, "new row")}, or --repeat-imported to send all.${caveat} Nothing was sent`,
  );
}

function rangesOf({ marks, numbers }: KnownRows, mark: number): string {
  const ranges: string[] = [];
  for (let at = marks.indexOf(mark); at >= 0; at = marks.indexOf(mark, at + 1)) {
    const first = at;
    while (marks[at + 1] === mark) at += 1;
    ranges.push(first === at ? `${numbers[at]}` : `${numbers[first]} to ${numbers[at]}`);
  }
  // The user must look each uncertain row up.
  return `${countMarked(marks, mark) === 1 ? "row" : "rows"} ${mark === Mark.Uncertain ? ranges.join(", ") : listOf(ranges)}`;
}

function listOf([...items]: Iterable<string>): string {
  return items.slice(0, SHOWN_MAX).join(", ") + (items.length > SHOWN_MAX ? " and more" : "");
}
