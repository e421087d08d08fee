import { hash } from "node:crypto";
import type { Target } from "@destiny/node/process/gateway/import-target";
import { type Doubt, doubtLine, refuseDoubts } from "./doubts.ts";
import type { Argument } from "./reading/argument.ts";
import type { CheckedFile, Reporter } from "./reading/check-file.ts";
import { type ReadingOptions, reasonHeadingOf } from "./reading/table.ts";
import {
  doubtsOfEarlierImports,
  doubtsOfNewName,
  marksOf,
  packMarks,
  refuseKnown,
  reportKnown,
  withoutMarked,
} from "./recognising/choice.ts";
import { ImportNotes } from "./recognising/import-notes.ts";
import { type KnownRows, Mark, RowMatcher } from "./recognising/known-rows.ts";
import type { Identity } from "./recognising/row-digests.ts";
import { runOf } from "./recognising/step-note.ts";
import { ImportCalls, type Wait } from "./sending/import-calls.ts";
import type { ProgressFile, Saved } from "./sending/progress-file.ts";
import { type Start, sendRows } from "./sending/send-rows.ts";
import { firstLength } from "./sending/steps.ts";

/** What an import gets from the command line's process. */
export interface Surroundings {
  readonly target: Target;
  readonly reporter: Reporter;
  readonly wait: Wait;
}

/** A checked file, and the command that gets its rows. */
export interface Job extends Pick<Saved, "command" | "schema" | "versions"> {
  readonly path: string;
  readonly out?: string | undefined;
  readonly name?: string | undefined;
  readonly reading: ReadingOptions;
  readonly file: CheckedFile;
  readonly fileId: string;
  readonly argument: Argument;
  readonly identity: Identity;
}

/** What the user has said about rows that were imported before. */
export interface Wishes {
  readonly skipImported?: boolean;
  readonly repeatImported?: boolean;
  readonly name?: string;
}

interface Comparison {
  readonly exceptRun?: string;
  readonly isDryRun?: boolean;
}

/** Compares a file with other imports, and then begins or continues its import. */
export class ImportRun {
  /** The rows that this process has executed. */
  executed = 0;
  readonly #job: Job;
  readonly #around: Surroundings;
  readonly #notes: ImportNotes;

  constructor(job: Job, around: Surroundings) {
    this.#job = job;
    this.#around = around;
    this.#notes = new ImportNotes(job, around.target, around.wait);
  }

  async knownRows({ exceptRun, isDryRun = false }: Comparison): Promise<KnownRows> {
    const { file, identity } = this.#job;
    const matcher = new RowMatcher(file, identity);
    for await (const note of this.#notes.read(isDryRun)) {
      // A refused row has not run, even if an equal row of its import has.
      const hasRefusedFile =
        note.identity.length === 0 && reasonHeadingOf(note.run) === file.table.reasonHeading;
      if (note.run !== exceptRun && !hasRefusedFile) await matcher.add(note);
    }
    return matcher.finish();
  }

  /** Throws unless all earlier imports could be compared with the `known` rows, or the user accepts that. */
  checkComparison(known: KnownRows): void {
    this.#check(doubtsOfEarlierImports(known, this.#notes.unknownImports));
  }

  #check(doubts: readonly Doubt[]): void {
    const { reading } = this.#job;
    for (const doubt of doubts) this.#around.reporter.line(doubtLine(doubt, reading));
    refuseDoubts(doubts, reading);
  }

  /** Throws if the user must choose what happens to the `known` rows. */
  async begin(known: KnownRows, wishes: Wishes, progress: ProgressFile): Promise<void> {
    const { fileId, identity, command, schema, versions, argument } = this.#job;
    const { target, reporter } = this.#around;
    const { skipImported = false, repeatImported = false } = wishes;
    const repeats = await this.#repeats(known, wishes);
    const mayJoin = skipImported ? known.marks.includes(Mark.Uncertain) : !repeatImported;
    const joins = mayJoin && (await this.#isSameImport(known.sources));
    const marks = joins ? new Uint8Array() : known.marks;
    if (!joins) reportKnown(known, reporter);
    if (!repeatImported) this.#checkChoice(known, { joins, repeats, skipImported });

    // Under the file's own id, calls would get the outcomes of an earlier import of that file.
    const isSeparate = repeatImported || (skipImported && !joins && known.sources.length > 0);
    const runs = known.sources.map(({ run }) => run).sort();
    const id = isSeparate ? hash("sha256", `${fileId} ${repeats} ${hash("sha256", marks)} ${runs}`) : fileId;
    const calls = this.#callsOf({ id });
    const marker = await calls.mark();
    if (joins || !calls.isFirst)
      reporter.line("the cluster knows this import: rows that it has had do not execute again");
    progress.forget();
    const start = {
      id,
      command,
      versions,
      marker,
      schema,
      cluster: target.cluster,
      caller: target.caller,
      settled: 0,
      refused: 0,
      length: firstLength(argument.rowsMax),
      choice: { fileId, identity, repeats, marks: packMarks(marks) },
    };
    await this.#send(start, calls, progress);
  }

  /** Throws if a row may execute again, and the user has not said so. */
  #checkChoice(known: KnownRows, choice: Record<"joins" | "repeats" | "skipImported", boolean>): void {
    const { joins, repeats, skipImported } = choice;
    if (!(joins || repeats || skipImported)) refuseKnown(known, this.#job.identity);
    this.checkComparison(known);
    if (repeats && !joins) this.#check(doubtsOfNewName(known));
  }

  async #repeats(known: KnownRows, { skipImported, repeatImported }: Wishes): Promise<boolean> {
    return repeatImported || (!skipImported && (await this.#hasOwnName(known)));
  }

  /** Returns false if another import has sent rows of this one meanwhile. This one then ends after its open step. */
  async resume(saved: Saved, progress: ProgressFile): Promise<boolean> {
    const calls = this.#callsOf(saved);
    const { line } = this.#around.reporter;
    await calls.mark();
    const known = await this.knownRows({ exceptRun: runOf(saved) });
    if (saved.choice?.repeats !== true) this.checkComparison(known);
    const { marks } = known;
    const skipped = marksOf(saved.choice);
    const isOvertaken = saved.choice?.repeats === false && marks.some((mark, at) => mark > 0 && !skipped[at]);
    line(`continuing at row ${saved.open[0]}`);
    await this.#send({ ...saved, versions: this.#job.versions }, calls, progress, isOvertaken);
    if (isOvertaken)
      line("another import has sent rows of this file meanwhile, so the file is compared again");
    return !isOvertaken;
  }

  /** A name asks for all rows to be sent, unless another import has sent some of them under that name. */
  async #hasOwnName({ sources }: KnownRows): Promise<boolean> {
    if (this.#job.name === undefined) return false;
    const namesakes = sources.filter(({ name }) => name === this.#job.name);
    return namesakes.length === 0 || this.#isSameImport(namesakes);
  }

  /** Whether only this very import has sent the rows, and its idempotency keys still exist. */
  async #isSameImport(sources: KnownRows["sources"]): Promise<boolean> {
    const own = { id: this.#job.fileId, caller: this.#around.target.caller, marker: "" };
    if (sources.length !== 1 || !sources[0]?.run.startsWith(runOf(own))) return false;
    return sources[0].run === runOf({ ...own, marker: await this.#callsOf({ id: own.id }).mark() });
  }

  #callsOf({ id, marker }: { id: string; marker?: string }): ImportCalls {
    return new ImportCalls(this.#around.target, { ...this.#job, id, marker }, this.#around.wait);
  }

  async #send(
    start: Omit<Start, "total">,
    calls: ImportCalls,
    progress: ProgressFile,
    isOvertaken = false,
  ): Promise<void> {
    const { file: whole, argument } = this.#job;
    const file = start.choice?.repeats ? whole : withoutMarked(whole, marksOf(start.choice));
    const parts = { file, argument, calls, progress, notes: this.#notes, reporter: this.#around.reporter };
    await sendRows({ ...start, total: file.count }, parts, isOvertaken);
    this.executed += calls.executed;
  }
}
