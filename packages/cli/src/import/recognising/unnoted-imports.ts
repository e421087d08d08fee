// A progress file without a choice has no notes. They can be made from it while the sheet is unchanged.

import { readdirSync, readFileSync, statSync } from "node:fs";
import { basename, dirname, extname, join } from "node:path";
import { unlessFailing } from "@destiny/core/kernel/thrown";
import { ALL_DOUBTS } from "../doubts.ts";
import { Argument } from "../reading/argument.ts";
import { type CheckedFile, checkFile, fileIdOf, SILENT } from "../reading/check-file.ts";
import type { ReadingOptions } from "../reading/table.ts";
import { PROGRESS_ENDING, pathsOf, readSaved, type Saved } from "../sending/progress-file.ts";
import type { FolderNotes } from "./folder-notes.ts";
import { digestOfRow } from "./row-digests.ts";
import { runOf, type StepNote } from "./step-note.ts";

/** The beginning of a reason in a file of refused rows. */
const REASON = /(?<![\w ])row (\d+): /g;

interface Place {
  readonly path: string;
  readonly out?: string | undefined;
  readonly command: string;
  readonly reading: ReadingOptions;
}

interface Unnoted {
  readonly progressPath: string;
  readonly saved: Saved;
  hasFirstRows?: boolean;
  hasLastRows?: boolean;
}

interface Sheet {
  readonly path: string;
  readonly name: string | undefined;
  readonly file: CheckedFile;
}

/** The imports into one command that were begun in a folder without notes. */
export class UnnotedImports {
  /** After {@link makeNotes}, the progress files whose sheets have changed or are gone. */
  readonly unknown: string[] = [];
  readonly #byRun = new Map<string, Unnoted>();
  readonly #place: Place;

  constructor(place: Place, cluster: string) {
    this.#place = place;
    const { out = dirname(place.path), command } = place;
    for (const name of readdirSync(out).filter((each) => each.endsWith(PROGRESS_ENDING))) {
      const progressPath = join(out, name);
      const saved = unlessFailing(() => readSaved(progressPath));
      if (saved?.cluster === cluster && saved.command === command && saved.choice === undefined)
        this.#byRun.set(runOf(saved), { progressPath, saved });
    }
  }

  /** Takes account of a note that exists already. */
  see({ run, from, values, settled }: StepNote): void {
    const known = this.#byRun.get(run);
    if (known === undefined) return;
    known.hasFirstRows ||= from === 0 && values === "";
    known.hasLastRows ||= settled >= known.saved.settled;
    if (known.hasFirstRows && known.hasLastRows) this.#byRun.delete(run);
  }

  /** Gives the missing notes, and keeps them in `folder`. */
  async *makeNotes(folder: FolderNotes | undefined): AsyncGenerator<StepNote> {
    for (const each of this.#byRun.values()) {
      const sheet = await this.#sheetOf(each);
      if (sheet === undefined) this.unknown.push(each.progressPath);
      else yield* this.#keptNotes(each, sheet, folder);
    }
  }

  async *#keptNotes(each: Unnoted, sheet: Sheet, folder: FolderNotes | undefined): AsyncGenerator<StepNote> {
    const refused = refusedNumbersOf(each, sheet);
    for await (const note of notesOf(each, sheet, refused)) {
      // The user may yet put the refused rows back.
      if (refused !== undefined) folder?.append(note.run, JSON.stringify(note));
      yield note;
    }
  }

  async #sheetOf({ progressPath, saved }: Unnoted): Promise<Sheet | undefined> {
    const stem = join(dirname(this.#place.path), basename(progressPath, PROGRESS_ENDING));
    const infix = extname(stem);
    for (const { path, name } of [
      { path: stem },
      { path: stem.slice(0, -infix.length), name: infix.slice(1) },
    ]) {
      const reading = { ...this.#place.reading, accept: ALL_DOUBTS };
      const checked = checkFile(path, new Argument(saved.schema), reading, SILENT);
      const file = await checked.catch(() => undefined);
      if (file && fileIdOf(file, saved.command, name) === saved.id) return { path, name, file };
    }
    return undefined;
  }
}

/** Without `refusedNumbers`, all rows are uncertain. The last note has no rows, and shows that none is missing. */
async function* notesOf(
  { progressPath, saved }: Unnoted,
  { path, name, file }: Sheet,
  refusedNumbers: ReadonlySet<number> | undefined,
): AsyncGenerator<StepNote> {
  const day = statSync(progressPath).mtime.toISOString().slice(0, 10);
  const empty = {
    run: runOf(saved),
    file: basename(path),
    name,
    day,
    identity: [],
    identities: "",
    from: 0,
    values: "",
    settled: 0,
    refused: [],
    isLast: false,
  };
  let from = 0;
  for await (const some of file.rows()) {
    const rows = some.filter(({ number }) => number <= (saved.open[1] ?? number));
    const refused = rows.flatMap(({ number }, at) => (refusedNumbers?.has(number) ? from + at : []));
    const values = rows.map(({ value }) => digestOfRow(value)).join("");
    if (rows.length > 0) yield { ...empty, from, refused, values };
    from += rows.length;
  }
  if (refusedNumbers) yield { ...empty, settled: saved.settled, isLast: saved.open.length === 0 };
}

/** Undefined unless the file of refused rows still has one reason for each of them. */
function refusedNumbersOf({ progressPath, saved }: Unnoted, { path, name }: Sheet): Set<number> | undefined {
  if (saved.refused === 0) return new Set();
  const { refusedPath, draftPath } = pathsOf(path, { out: dirname(progressPath), name });
  const text =
    unlessFailing(() => readFileSync(draftPath).toString("utf8", 0, saved.refusedBytes)) ??
    unlessFailing(() => readFileSync(refusedPath, "utf8"));
  const numbers = new Set(Array.from(text?.matchAll(REASON) ?? [], ([, number]) => Number(number)));
  return numbers.size === saved.refused ? numbers : undefined;
}
