import { createHash } from "node:crypto";
import type { JsonSchema } from "@destiny/core/service/values/standard-schema";
import type { Target } from "@destiny/node/process/import-target";
import { Failure, UsageError } from "../output/failure.ts";
import { counted } from "../output/print.ts";
import { Argument } from "./reading/argument.ts";
import { checkFile, type Reporter } from "./reading/check-file.ts";
import { checkIsFile } from "./reading/source-file.ts";
import type { ReadingOptions } from "./reading/table.ts";
import { ForgottenError, ImportCalls, type Wait } from "./sending/import-calls.ts";
import { ProgressFile } from "./sending/progress-file.ts";
import { sendRows } from "./sending/send-rows.ts";
import { firstLength } from "./sending/steps.ts";

/** What the user chooses of an import. */
export interface ImportOptions extends ReadingOptions {
  readonly command?: string;
  readonly list?: boolean;
  readonly name?: string;
  readonly out?: string;
  readonly serviceVersion?: string;
}

/** The result of a complete import, over all its runs. */
export interface Imported {
  readonly imported: number;
  readonly refused: number;
  readonly refusedFile: string | null;
}

interface Surroundings {
  readonly target: Target;
  readonly reporter: Reporter;
  readonly wait: Wait;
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
    await checkAndSend(path, options, progress, around);
    progress.finish();
    const { settled = 0, refused = 0 } = progress.saved ?? {};
    return { imported: settled - refused, refused, refusedFile: refused > 0 ? progress.refusedPath : null };
  } finally {
    progress.close();
  }
}

/** The schema of the chosen command's argument. Throws if the caller cannot call such a command. */
export function schemaOf({ service, roles }: Target, { command, list }: ImportOptions): JsonSchema {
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

async function checkAndSend(
  path: string,
  options: ImportOptions,
  progress: ProgressFile,
  { target, reporter, wait }: Surroundings,
): Promise<void> {
  const [{ saved }, { cluster, caller, service }] = [progress, target];
  const { command = saved?.command ?? "", name = "" } = options;
  const isComplete = saved?.open.length === 0;
  const versions = isComplete ? [] : versionsOf(saved?.versions ?? [service.version], options, target);
  const schema = saved?.command === command ? saved.schema : schemaOf(target, options);
  const argument = new Argument(schema);
  const file = await checkFile(path, argument, options, reporter);
  const id = createHash("sha256")
    .update(JSON.stringify([file.digest, command, name]))
    .digest("hex");
  refuseOtherImport(progress, id, target);
  if (isComplete) return reporter.line("this import was complete already, so nothing is sent");
  reporter.line(`${counted(file.count, "row")} checked: ${file.table.summary}`);
  if (file.count === 0) return;

  const terms = { id, command, versions, marker: saved?.marker };
  const calls = new ImportCalls(target, terms, wait);
  const { settled = 0, refused = 0, length = firstLength(argument.rowsMax) } = saved ?? {};
  try {
    const marker = await calls.mark();
    if (saved !== undefined) reporter.line(`continuing at row ${saved.open[0]}`);
    else if (!calls.isFirst)
      reporter.line("the cluster knows this import: rows that it has had do not execute again");
    const start = { ...terms, marker, cluster, caller, schema, total: file.count, settled, refused, length };
    await sendRows(start, { file, argument, calls, progress, reporter });
  } catch (error) {
    throw withAdvice(error as Error, progress);
  }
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

function refuseOtherImport(progress: ProgressFile, id: string, { cluster, caller }: Target): void {
  const { saved, path } = progress;
  if (saved === undefined) return;
  const refuse = (what: string): never => {
    throw new UsageError(`${path} records an import ${what}. ${stateOf(progress)}. Nothing was sent`);
  };
  if (saved.cluster !== cluster) refuse("into another cluster");
  if (saved.id !== id)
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
    "To send the rest as a new import, look those rows up in the service, and add --name NAME --from-row ROW"
  );
}

function withAdvice(cause: Error, progress: ProgressFile): Error {
  const message =
    cause instanceof ForgottenError
      ? `the cluster no longer has this import's idempotency keys, which last seven days. ${stateOf(progress)}`
      : `${cause.message}. ${counted(progress.saved?.settled ?? 0, "row")} done: run the command again to continue`;
  return new Failure(message, { cause });
}
