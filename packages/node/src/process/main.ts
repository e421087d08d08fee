import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { present } from "@destiny/core/kernel/invariant";
import { prepareForProgram } from "@destiny/runtime/execution/guard-process";
import { checkLanguage } from "@destiny/runtime/execution/placed-service";
import { keepFirstEnvironment } from "@destiny/runtime/loading/first-environment";
import { loadService } from "@destiny/runtime/loading/load-service";
import { modulesOfLastTwo, modulesToImport, needsImport } from "@destiny/runtime/placement/placement";
import { openSummaries } from "@destiny/runtime/program/version-file/summary-cache";
import { isVersionFile } from "@destiny/runtime/program/version-file/version-file";
import { openTranslations } from "@destiny/runtime/realm/translations";
import { modulesOf } from "@destiny/runtime/upgrades/approval/program-files";
import { readEpochs } from "../configuration/chain-files.ts";
import { rememberedProgram } from "../configuration/service-memory.ts";
import type { Genesis } from "../genesis/genesis.ts";
import { isDiskFailure } from "./disk-failure.ts";
import { refuseOlderStart } from "./older-start.ts";
import { editedReplicaProgram, replicaProgram } from "./replica-program.ts";
import { ExitCode } from "./run-replica.ts";

const OPTIONS = {
  config: { type: "string" },
  program: { type: "string" },
  edits: { type: "string" },
} as const;

/**
 * Returns the service's program: the `--program` argument, or else the program recorded in the replica's
 * folder.
 */
function programToRun(args: readonly string[]): string | undefined {
  // Parsing is not strict, because `runReplica` reports errors in the other options.
  const { config, program } = parseArgs({ args: [...args], options: OPTIONS, strict: false }).values;
  if (typeof program === "string") return resolve(program);
  return typeof config === "string" ? rememberedProgram(resolve(config)) : undefined;
}

/** The folder's last epoch. Throws if Node's options do not allow its service, which may not even load with them. */
function runnableEpochOf(directory: string): Genesis {
  const epoch = present(readEpochs(directory).at(-1), "the genesis");
  checkLanguage();
  return epoch;
}

/**
 * Runs the service of a program. `process.argv` is rewritten as if the program had been started directly.
 */
async function runProgram(program: string): Promise<never> {
  const [runtime = "", , ...args] = process.argv;
  const place = args.findIndex((arg) => arg === "--program" || arg.startsWith("--program="));
  if (place !== -1) args.splice(place, args[place] === "--program" ? 2 : 1);
  process.argv = [runtime, program, ...args];
  const { config, edits } = parseArgs({ args, options: OPTIONS, strict: false }).values;
  if (typeof edits === "string") return editedReplicaProgram(edits);
  const directory = typeof config === "string" ? resolve(config) : undefined;
  openTranslations(directory, program);
  if (directory !== undefined) openSummaries(directory);
  const epoch = directory === undefined ? undefined : runnableEpochOf(directory);
  const inRealm = epoch && prepareForProgram(modulesOf(program), epoch);
  keepFirstEnvironment(process.env);
  if (inRealm && !needsImport(inRealm)) return replicaProgram({ service: inRealm });
  // A process without a folder only describes the program.
  const ofNoEpoch = () => (isVersionFile(program) ? modulesOfLastTwo(modulesOf(program)) : undefined);
  const selected = epoch ? inRealm && modulesToImport(modulesOf(program), inRealm, epoch) : ofNoEpoch();
  return replicaProgram({ service: await loadService(program, selected) });
}

/** A program for older data may not even load, and the data's age is then the cause that the operator must know. */
async function blameOlderData(error: unknown): Promise<never> {
  const { config } = parseArgs({ options: OPTIONS, strict: false }).values;
  if (typeof config === "string") await refuseOlderStart(resolve(config));
  throw error;
}

try {
  const program = programToRun(process.argv.slice(2));
  await (program === undefined ? replicaProgram() : runProgram(program).catch(blameOlderData));
} catch (error) {
  if (!(error instanceof ConfigurationError)) throw error;
  process.stderr.write(`destiny: ${error.message}\n`);
  process.exitCode = isDiskFailure(error) ? ExitCode.Failed : ExitCode.Misconfigured;
}
