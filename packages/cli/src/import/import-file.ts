import type { JsonSchema } from "@destiny/core/service/values/standard-schema";
import type { Target } from "@destiny/node/process/gateway/import-target";
import { isThere } from "@destiny/system/files/read-text";
import { Failure, UsageError } from "../output/failure.ts";
import { counted } from "../output/print.ts";
import { ALL_DOUBTS } from "./doubts.ts";
import { ImportRun, type Job, type Surroundings, type Wishes } from "./import-run.ts";
import { Argument } from "./reading/argument.ts";
import { type CheckedFile, checkFile, fileIdOf, SILENT } from "./reading/check-file.ts";
import { checkIsFile } from "./reading/source-file.ts";
import type { ReadingOptions } from "./reading/table.ts";
import { countMarked, marksOf, reportKnown, withoutMarked } from "./recognising/choice.ts";
import { checkIdentities, identityOf } from "./recognising/identity.ts";
import { type KnownRows, Mark } from "./recognising/known-rows.ts";
import { ForgottenError } from "./sending/import-calls.ts";
import { ProgressFile, type Saved } from "./sending/progress-file.ts";

/** What the user chooses of an import. */
export interface ImportOptions extends ReadingOptions, Wishes {
  readonly command?: string;
  readonly list?: boolean;
  readonly identity?: readonly string[];
  readonly out?: string;
  readonly serviceVersion?: string;
}

/** The result of a complete import, over all its runs. */
export interface Imported {
  readonly imported: number;
  readonly refused: number;
  readonly refusedFile: string | null;
  /** Those of the imported rows that this run has executed. */
  readonly importedNow: number;
  /** The rows that other imports had executed, and that this one has left out. */
  readonly skipped: number;
  /** The rows that were left out because an unfinished import may have executed them. */
  readonly uncertain: number;
  /** The rows that were sent although other imports had sent them. */
  readonly repeated: number;
}

/** Checks a file, and begins or continues its import. */
export async function importFile(
  path: string,
  options: ImportOptions,
  around: Surroundings,
): Promise<Imported> {
  checkIsFile(path);
  const progress = new ProgressFile(path, options);
  try {
    const importedNow = await checkAndSend(path, options, progress, around);
    progress.finish();
    const { settled = 0, refused = 0, choice } = progress.saved ?? {};
    const marks = marksOf(choice);
    const known = countMarked(marks);
    const uncertain = countMarked(marks, Mark.Uncertain);
    return {
      imported: settled - refused,
      refused,
      refusedFile: refused > 0 ? progress.refusedPath : null,
      importedNow,
      skipped: 0,
      uncertain: 0,
      repeated: 0,
      ...(choice?.repeats ? { repeated: known } : { skipped: known - uncertain, uncertain }),
    };
  } finally {
    progress.close();
  }
}

/** Checks a file, and returns the rows that a new import would send. */
export async function previewFile(
  path: string,
  options: ImportOptions,
  around: Surroundings,
): Promise<CheckedFile> {
  const job = await checkedJob(path, options, around);
  if (!options.skipImported) return job.file;
  if (options.out !== undefined && !isThere(options.out))
    throw new UsageError(`${options.out} is missing: give --out the folder of the earlier imports`);
  const run = new ImportRun(job, around);
  const known = await run.knownRows({ isDryRun: true });
  reportKnown(known, around.reporter);
  run.checkComparison(known);
  return withoutMarked(job.file, known.marks);
}

/** The schema of the chosen command's argument. Throws if the caller cannot call such a command. */
function schemaOf({ service, roles }: Target, { command, list }: ImportOptions): JsonSchema {
  const commands = service.functions.filter(({ kind }) => kind === "command");
  const found = commands.find(({ name }) => name === command);
  if (found === undefined)
    throw new UsageError(
      `give --command one of the commands of ${service.name}: ${commands.map(({ name }) => name).join(", ")}`,
    );
  if (found.roles?.some((role) => roles.includes(role)) === false)
    throw new Failure(
      `${command} needs the role ${found.roles.join(" or ")}: give a --certificate that has it`,
    );
  return found.arguments ?? (list ? { type: "array" } : {});
}

/** With `saved`, the file is read as that import has read it. The file keeps the identity of its `earlier` import. */
async function checkedJob(
  path: string,
  options: ImportOptions,
  { target, reporter }: Surroundings,
  { saved, earlier = saved }: { saved?: Saved | undefined; earlier?: Saved | undefined } = {},
): Promise<Job> {
  const { command = saved?.command ?? "", name, out } = options;
  const versions =
    saved?.open.length === 0 ? [] : versionsOf(saved?.versions ?? [target.service.version], options, target);
  const schema = saved?.command === command ? saved.schema : schemaOf(target, options);
  const argument = new Argument(
    schema,
    target.service.functions.find((each) => each.name === command)?.sealed,
  );
  const kept = earlier?.command === command ? earlier.choice?.identity : undefined;
  const identity = options.identity ? identityOf(options.identity, argument.row, options) : (kept ?? []);
  const file = await checkFile(path, argument, options, reporter);
  await checkIdentities(file, identity);
  reporter.line(`${counted(file.count, "row")} checked: ${file.table.summary}`);
  const fileId = fileIdOf(file, command, name);
  return { path, out, name, reading: options, file, fileId, command, schema, versions, argument, identity };
}

/** Returns the number of rows that this run has executed. */
async function checkAndSend(
  path: string,
  options: ImportOptions,
  progress: ProgressFile,
  around: Surroundings,
): Promise<number> {
  const { saved } = progress;
  if (saved?.open.length === 0 && (await isComplete(path, options, progress, around))) {
    around.reporter.line("this import was complete already, so nothing is sent");
    if (options.repeatImported) around.reporter.line("to repeat its rows once more, give a new --name");
    return 0;
  }
  const open = saved?.open.length ? saved : undefined;
  const job = await checkedJob(path, options, around, { saved: open, earlier: saved });
  if (open) refuseOtherImport(progress, job.fileId, around.target);
  const resumed = new ImportRun(job, around);
  const begun = new ImportRun(job, around);
  try {
    if (open ? await resumed.resume(open, progress) : job.file.count === 0 && !saved) return resumed.executed;
    const known = await begun.knownRows({});
    if (!mayReplace(options, known)) refuseOtherImport(progress, job.fileId, around.target);
    await begun.begin(known, options, progress);
    return resumed.executed + begun.executed;
  } catch (error) {
    throw withAdvice(error as Error, progress, resumed.executed);
  }
}

/**
 * A complete import is replaced only after a choice, because every row of a corrected file may have changed.
 * Marked rows lead to that choice, unless the import has a new name.
 */
function mayReplace({ skipImported, repeatImported, name }: Wishes, { marks, sources }: KnownRows): boolean {
  const hasNewName = name !== undefined && !sources.some((source) => source.name === name);
  return skipImported || repeatImported || (!hasNewName && countMarked(marks) > 0);
}

/** Whether the complete import of the progress file is the one that the user asks for. */
async function isComplete(
  path: string,
  options: ImportOptions,
  progress: ProgressFile,
  { target, wait }: Surroundings,
): Promise<boolean> {
  const { saved } = progress;
  const silent = { target, wait, reporter: SILENT };
  // A changed file need not fit the schema of its earlier import, and is checked again.
  const job = await checkedJob(path, { ...options, accept: ALL_DOUBTS }, silent, { saved }).catch(
    () => undefined,
  );
  if (saved?.cluster !== target.cluster) refuseOtherImport(progress, job?.fileId, target);
  if (saved?.choice === undefined) {
    if (job === undefined || job.fileId !== saved?.id) return false;
    // This makes the notes of imports that were begun without them.
    await new ImportRun(job, silent).knownRows({});
    return !options.repeatImported;
  }
  const { fileId, repeats } = saved.choice;
  const isFinal = repeats || !(options.repeatImported || marksOf(saved.choice).includes(Mark.Uncertain));
  return fileId === job?.fileId && isFinal;
}

function versionsOf(
  earlier: readonly string[],
  { serviceVersion }: ImportOptions,
  { service }: Target,
): readonly string[] {
  if (serviceVersion === undefined) return earlier;
  if (serviceVersion === service.version)
    return earlier[0] === serviceVersion ? earlier : [serviceVersion, ...earlier];
  throw new UsageError(
    `--service-version is ${serviceVersion}, and the cluster runs version ${service.version}: a new import needs rows that fit the running version`,
  );
}

function refuseOtherImport(
  progress: ProgressFile,
  fileId: string | undefined,
  { cluster, caller }: Target,
): void {
  const { saved, path } = progress;
  if (saved === undefined) return;
  const refuse = (what: string): never => {
    throw new UsageError(`${path} records an import ${what}. ${stateOf(progress)}. Nothing was sent`);
  };
  if (saved.cluster !== cluster) refuse("into another cluster");
  if ((saved.choice?.fileId ?? saved.id) !== fileId)
    refuse("of other values, which needs the file, the --command and the flags that it began with");
  if (saved.caller !== caller && saved.open.length > 0)
    refuse(`by the caller ${saved.caller}, and only that key or user can continue it`);
}

/** What is known of the rows, and how to go on without the cluster's records. */
function stateOf({ saved, draftPath }: ProgressFile): string {
  const [first, last] = saved?.open ?? [];
  if (first === undefined)
    return "That import is complete. To send all rows of this file as a new import, add --name NAME";
  return (
    `The rows before row ${first} are done${saved?.refused ? ` (${draftPath} has the refused ones)` : ""}, and rows ${first} to ${last} may have executed. ` +
    `To send the rest as a new import, look those rows up in the service, and add --name NAME ${saved?.choice ? "--skip-imported" : "--from-row ROW"}`
  );
}

function withAdvice(cause: Error, progress: ProgressFile, executed: number): Error {
  if (cause instanceof UsageError)
    return executed === 0
      ? cause
      : new UsageError(
          `${cause.message} after the interrupted step, which has now imported ${counted(executed, "row")}`,
        );
  const done = progress.saved?.open.length ? progress.saved.settled : 0;
  const message =
    cause instanceof ForgottenError
      ? `the cluster no longer has this import's idempotency keys, which last seven days. ${stateOf(progress)}`
      : `${cause.message}. ${counted(done, "row")} done: run the command again to continue`;
  return new Failure(message, { cause });
}
