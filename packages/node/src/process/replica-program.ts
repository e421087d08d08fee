import { dirname, resolve } from "node:path";
import { json } from "node:stream/consumers";
import { parseArgs } from "node:util";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { present } from "@destiny/core/kernel/invariant";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import type { Json } from "@destiny/core/service/values/canonical-json";
import { lineOf } from "@destiny/core/service/versions/versions";
import { flawOfNewVersion } from "@destiny/runtime/conversions/new-version";
import { fixPowers, PORTABLE_POWERS_OPTION } from "@destiny/runtime/determinism/portable/portable-powers";
import { runsOutside } from "@destiny/runtime/execution/foreseen-places";
import { checkForFounding, translateForFounding } from "@destiny/runtime/execution/founding-check";
import { hardenWhenShared, shareBuiltIns, useCommonSettings } from "@destiny/runtime/execution/guard-process";
import { guardService } from "@destiny/runtime/execution/guard-service";
import { describeEffects } from "@destiny/runtime/execution/upgrade-effects";
import { noteModules } from "@destiny/runtime/placement/module-sources";
import {
  isInstance,
  newestOf,
  type Program,
  STORE_PROGRAM,
  versionsOf,
} from "@destiny/runtime/program/program";
import { saveSummaries } from "@destiny/runtime/program/version-file/summary-cache";
import { openTranslations, saveTranslations } from "@destiny/runtime/realm/translations";
import type { ProgramCode } from "@destiny/runtime/upgrades/approval/approved-code";
import { inspectProgram, modulesOf } from "@destiny/runtime/upgrades/approval/program-files";
import { EditedPrograms, type EditQuestion } from "@destiny/runtime/upgrades/edits/edited-programs";
import { checkNoOpenEdit } from "@destiny/runtime/upgrades/edits/edits-file";
import { surviveHangups } from "@destiny/system/process/hangup";
import { Countdown } from "@destiny/system/time/running-time";
import { readEpochs } from "../configuration/chain-files.ts";
import { checkAndRecordService } from "../configuration/service-memory.ts";
import { rulesOfProgram } from "../genesis/older-data.ts";
import { catchUp } from "../host/epochs/catch-up.ts";
import {
  CONTINUES_STATE,
  DESCRIBE_SERVICE,
  FOUNDING_ON_STDIN,
  FROM_EXPORT,
  OUTSIDE_REALM,
  WITH_TRANSLATIONS,
} from "./describe-flags.ts";
import { endProcess } from "./end-process.ts";
import { tellParent } from "./parent-channel.ts";
import { restartWith } from "./restart.ts";
import {
  ACCEPT_CHANGED_RESULTS,
  DEVELOPMENT,
  EXIT_WITH_STDIN,
  ExitCode,
  runReplica,
  wanSocketOpener,
} from "./run-replica.ts";
import { checkAndRecordRuntime } from "./runtime-record.ts";
import { serve } from "./serve.ts";
import { onStopRequest } from "./stop-requests.ts";
import { watchDisk } from "./watched-disk.ts";

/** How long a clean stop may take before the process ends anyway. */
const STOP_TIMEOUT_MILLIS = 15_000;

/** The options that a program's author chooses. All other settings come from the operator's configuration. */
export interface ReplicaProgramOptions {
  /**
   * The replicated service in its initial state, or what `defineService` returns, which also has the previous
   * versions. The key-value store if absent. Must be the same at every replica.
   */
  readonly service?: Program;
}

/**
 * The main function of a replica's process. `runReplica` loads the folder given by `--config DIRECTORY`; the
 * service is then checked against the cluster's, and started by `serve`. When the
 * replica is told to stop or fails, the process exits with an `ExitCode`. Never returns.
 */
export function replicaProgram(options: ReplicaProgramOptions = {}): Promise<never> {
  intercept?.(options.service ?? STORE_PROGRAM);
  firstCallResult ??= run(options);
  return firstCallResult;
}

/**
 * The result of the first call. A process runs only one replica, even if `replicaProgram` is called again.
 */
let firstCallResult: Promise<never> | undefined;
let intercept: ((service: Program) => void) | undefined;

/**
 * Makes `replicaProgram` run no replica in this process. Resolves with the service if a program then calls
 * it with another service than `known`.
 */
export function interceptReplicaProgram(known?: Program): Promise<Program> {
  firstCallResult = new Promise(() => undefined);
  return new Promise((resolve) => {
    intercept = (service) => {
      if (service !== known) resolve(service);
    };
  });
}

/**
 * As {@link replicaProgram}, for a replica of `destiny up --watch`. The service comes from the file of edits,
 * which is read again whenever the parent process asks. Throws {@link ConfigurationError}.
 */
export async function editedReplicaProgram(editsFile: string): Promise<never> {
  const directory = configuredDirectory();
  if (process.send === undefined || directory === undefined)
    throw new ConfigurationError("only destiny up --watch can give --edits");
  const epochs = readEpochs(directory);
  const epoch = present(epochs.at(-1), "the genesis");
  const edits = new EditedPrograms(editsFile, () => interceptReplicaProgram(), epochs[0]?.founding);
  const service = edits.programOf({ programDigest: await edits.load(epoch) });
  process.on("message", (message: { edit?: EditQuestion }) => {
    if (message.edit !== undefined) void edits.answer(message.edit).then((edit) => tellParent({ edit }));
  });
  return run({ service }, edits);
}

async function run({ service }: ReplicaProgramOptions, edits?: EditedPrograms): Promise<never> {
  if (process.argv.includes(`--${DESCRIBE_SERVICE}`)) return sendServiceId(service ?? STORE_PROGRAM);
  const { argv } = process;
  const needsRestart = fixPowers();
  const program = service === undefined || argv[1] === undefined ? null : resolve(argv[1]);
  const replicated = service ?? STORE_PROGRAM;
  const programCode = program === null || edits ? undefined : await inspect(program, replicated);
  if (service !== undefined) hardenWhenShared();
  const parent = argv.includes(`--${EXIT_WITH_STDIN}`) ? process.ppid : null;
  // Ignore write errors: the parent may have closed the pipes, and the log may be on a full disk.
  for (const stream of [process.stdout, process.stderr]) stream.on("error", () => undefined);
  surviveHangups((message) => void process.stderr.write(`destiny: ${message}\n`));
  const told = whenStopRequested();
  const stopping = new AbortController();
  void told.then(() => stopping.abort());
  const code = await runReplica(
    {
      args: process.argv.slice(2),
      stdout: (line) => void process.stdout.write(`${line}\n`),
      stderr: (line) => void process.stderr.write(`${line}\n`),
      ready: onReady,
      reason: (reason) => tellParent({ reason }),
      told,
    },
    async (configuration, log) => {
      watchDisk(configuration, log.logger, parent);
      surviveHangups((message) => log.logger.info(message));
      if (edits === undefined) checkNoOpenEdit(dirname(configuration.directory), configuration.genesis);
      checkAndRecordService(configuration, replicated, program);
      if (service !== undefined) {
        useCommonSettings();
        checkAndRecordRuntime(configuration, service);
      }
      const openSocket = wanSocketOpener(argv.slice(2), configuration.member);
      return serve(configuration, log, replicated, {
        parent,
        stopping: stopping.signal,
        openSocket,
        code: programCode,
        edits,
        isDevelopment: argv.includes(`--${DEVELOPMENT}`),
      });
    },
    {
      services: versionsOf(replicated).filter((id) => id !== null),
      rules: rulesOfProgram(replicated),
      catchUp,
    },
  );
  if (needsRestart()) restartWith([PORTABLE_POWERS_OPTION]);
  return endProcess(code);
}

function onReady(): void {
  saveTranslations();
  saveSummaries();
  tellParent({ ready: true });
}

function configuredDirectory(): string | undefined {
  const { config } = parseArgs({ options: { config: { type: "string" } }, strict: false }).values;
  return typeof config === "string" ? resolve(config) : undefined;
}

/**
 * The code of this process's program; undefined if the arguments name no folder, which `runReplica` reports.
 */
async function inspect(file: string, program: Program): Promise<ProgramCode | undefined> {
  const directory = configuredDirectory();
  if (directory === undefined) return undefined;
  openTranslations(directory, file);
  const mayDiffer = process.argv.includes(`--${ACCEPT_CHANGED_RESULTS}`);
  const served = (): Promise<Program> => interceptReplicaProgram(program);
  return inspectProgram({ file, program, directory, mayDiffer, served });
}

/**
 * Sends the id of the newest version to the parent process, or null if the service has no id, and exits. The
 * id is used to create a new cluster, so a service that cannot run at the newest feature level or with the
 * founding data throws a `ConfigurationError`.
 */
async function sendServiceId(program: Program): Promise<never> {
  const continues = process.argv.includes(`--${CONTINUES_STATE}`);
  if ((!continues || process.argv.includes(`--${FROM_EXPORT}`)) && program !== STORE_PROGRAM)
    await sendFoundingFacts(program);
  hardenWhenShared();
  if (program !== STORE_PROGRAM) shareBuiltIns();
  const service = newestOf(program);
  const isGiven = process.argv.includes(`--${FOUNDING_ON_STDIN}`);
  const founding = isGiven ? ((await json(process.stdin)) as Json) : undefined;
  guardService(service, { featureLevel: NEWEST_FEATURE_LEVEL, founding, continues }, () => undefined);
  return new Promise(() => {
    const end = (): never => process.exit(0);
    if (process.send === undefined) end();
    else process.send(service.id ?? null, end);
  });
}

async function sendFoundingFacts(program: Program): Promise<void> {
  const modules = modulesOf(present(process.argv[1], "the program's file"));
  noteModules(program, modules);
  const warning = checkForFounding(program, modules);
  if (warning !== undefined) process.send?.({ warning });
  if ("previous" in program && program.previous)
    process.send?.({ effects: describeEffects([program.previous, program]) });
  const flaw = isInstance(program) ? null : flawOfNewVersion(lineOf(program).slice(-2));
  if (flaw !== null) process.send?.({ flaw });
  if (runsOutside(program)) process.send?.(OUTSIDE_REALM);
  if (process.argv.includes(`--${WITH_TRANSLATIONS}`))
    process.send?.({ translations: translateForFounding(program) ?? "" });
}

/**
 * Resolves at the first stop request, which starts a graceful shutdown. A later signal, or a shutdown that
 * takes too long, ends the process immediately.
 */
function whenStopRequested(): Promise<string> {
  return new Promise((resolve) => {
    const end = (): void => void endProcess(ExitCode.Failed);
    const stop = (why: string): void => {
      new Countdown(STOP_TIMEOUT_MILLIS, end);
      resolve(why);
    };
    onStopRequest(stop, end);
    if (!process.argv.includes(`--${EXIT_WITH_STDIN}`)) return;
    const onEnd = (): void => stop("end of standard input");
    process.stdin.on("end", onEnd).on("close", onEnd).on("error", onEnd).resume();
  });
}
