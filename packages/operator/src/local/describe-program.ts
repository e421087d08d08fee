import { once } from "node:events";
import { resolve } from "node:path";
import { text } from "node:stream/consumers";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { ServiceId } from "@destiny/core/service/interface/service";
import type { Json } from "@destiny/core/service/values/canonical-json";
import {
  CONTINUES_STATE,
  DESCRIBE_SERVICE,
  FOUNDING_ON_STDIN,
  FROM_EXPORT,
  OUTSIDE_REALM,
  WITH_TRANSLATIONS,
} from "@destiny/node/process/describe-flags";
import { entryPath, RUNTIME_OPTIONS } from "@destiny/node/process/launch";
import { reportText } from "@destiny/runtime/determinism/output/service-report";
import { sharesGlobals } from "@destiny/runtime/program/version-file/shared-globals";
import { isVersionFile, readVersion } from "@destiny/runtime/program/version-file/version-file";
import { forkNode } from "@destiny/system/process/start-node";
import { formatReport } from "./service-reports.ts";

/**
 * Returns the id of the service that `destiny start --program` would run for this file. The file is loaded in
 * a child process, because it may run arbitrary code. Throws {@link ConfigurationError}, also if the service
 * cannot begin with the founding data. The child gets `execArgv`, or else this process's options of Node.
 */
export async function describeProgram(
  file: string,
  founding?: Json,
  execArgv?: string[],
): Promise<ServiceId> {
  return withoutFlaw(await askProgram(file, [], founding, execArgv)).service;
}

type Message =
  | ServiceId
  | typeof OUTSIDE_REALM
  | { warning: string }
  | { translations: string }
  | { effects: string[] }
  | { flaw: string }
  | null;

interface DescribedProgram {
  readonly service: ServiceId;
  readonly isOutsideRealm: boolean;
  readonly sharesGlobals?: boolean;
  readonly translations?: string;
  /** What an upgrade from the version before does. */
  readonly effects?: readonly string[];
  /** Why the version may not come into force. It may still go on running, also after a restore. */
  readonly flaw?: string;
}

function withoutFlaw(described: DescribedProgram): DescribedProgram {
  if (described.flaw !== undefined) throw new ConfigurationError(described.flaw);
  return described;
}

/** Like {@link describeProgram}, with all that the plan of a new cluster takes from the program. */
export async function describeFirstProgram(
  file: string,
  founding?: Json,
  execArgv?: string[],
): Promise<DescribedProgram> {
  const flags = isVersionFile(file) ? [] : [`--${WITH_TRANSLATIONS}`];
  const described = withoutFlaw(await askProgram(file, flags, founding, execArgv));
  return sharesGlobals(file) ? { ...described, sharesGlobals: true } : described;
}

/**
 * Like {@link describeProgram}, for a cluster that has data already. The founding data is not checked,
 * because only the service's first version must accept it. A version file is only read.
 */
export async function describeLaterProgram(file: string): Promise<ServiceId> {
  if (isVersionFile(file)) return readVersion(file).service;
  return (await askProgram(file, [`--${CONTINUES_STATE}`])).service;
}

/** Like {@link describeLaterProgram}, for a new cluster that begins with an export. */
export async function describeRestoredProgram(file: string): Promise<ServiceId> {
  return (await describePlacedProgram(file)).service;
}

/** Like {@link describeFirstProgram}, without the check of the founding data. */
export function describePlacedProgram(file: string): Promise<DescribedProgram> {
  return askProgram(file, [`--${CONTINUES_STATE}`, `--${FROM_EXPORT}`]);
}

/** This process's options of Node, without a script that the command line gives. */
function ownOptions(): string[] {
  const at = process.execArgv.findIndex((option) => /^(-[pe]+|--eval|--print)$/.test(option));
  return at < 0 ? process.execArgv : process.execArgv.toSpliced(at, 2);
}

async function askProgram(
  file: string,
  flags: readonly string[],
  founding?: Json,
  execArgv = ownOptions(),
): Promise<DescribedProgram> {
  const path = resolve(file);
  const input = founding === undefined ? [] : [`--${FOUNDING_ON_STDIN}`];
  const child = forkNode(entryPath(), ["--program", path, `--${DESCRIBE_SERVICE}`, ...flags, ...input], {
    stdio: [founding === undefined ? "ignore" : "pipe", "pipe", "pipe", "ipc"],
    execArgv: [...RUNTIME_OPTIONS, ...execArgv],
  });
  // Ignore write errors: a program that cannot be loaded exits without reading its input, and gives the
  // reason on its standard error.
  child.stdin?.on("error", () => undefined).end(JSON.stringify(founding));
  let reportedId: ServiceId | null = null;
  const facts = { isOutsideRealm: false };
  child.on("message", (message: Message) => {
    if (message === OUTSIDE_REALM) facts.isOutsideRealm = true;
    else if (message !== null && ("translations" in message || "effects" in message || "flaw" in message))
      Object.assign(facts, message);
    else if (message !== null && "warning" in message) process.stderr.write(`warning: ${message.warning}\n`);
    else reportedId = message;
  });
  const [output, errorOutput, [code]] = await Promise.all([
    child.stdout === null ? "" : text(child.stdout),
    child.stderr === null ? "" : text(child.stderr),
    once(child, "exit"),
  ]);
  if (reportedId !== null) return { service: reportedId, ...facts };
  if (code === 0) {
    throw new ConfigurationError(
      `the service of ${path} does not say what it is: make it with defineService, or give it an id`,
    );
  }
  const reason = errorOutput.trim().replace(/^destiny: /, "") || `${path} ended with status ${code}`;
  const printed = formatReport({ subject: "the program", output: reportText(output.trimEnd()) });
  throw new ConfigurationError(output === "" ? reason : `${reason}\n${printed}`);
}
