import { resolve } from "node:path";
import { parseArgs } from "node:util";
import type { OpenSocket } from "@destiny/client/links/open-socket";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { InvariantViolation } from "@destiny/core/kernel/invariant";
import { errorStack, errorText } from "@destiny/core/kernel/thrown";
import type { ServiceId } from "@destiny/core/service/interface/service";
import { SignerUnavailable } from "@destiny/signer/connection/subsystem";
import { readEpochs } from "../configuration/chain-files.ts";
import { promoteNextKeys } from "../configuration/machine-keys.ts";
import { areNextKeysInForce } from "../configuration/next-keys.ts";
import {
  deleteSecrets,
  leftBeforePreviousEpoch,
  removalOf,
  removeMachine,
} from "../configuration/removal.ts";
import {
  configurationIn,
  loadReplicaConfiguration,
  type ReplicaConfiguration,
} from "../configuration/replica-configuration.ts";
import { refuseOlderData, type VersionRules } from "../genesis/older-data.ts";
import { StoppedWhileWaiting } from "../host/signer/external-signer.ts";
import { throughRelay } from "../network/dial-relay.ts";
import { type Log, type LogOptions, openLog } from "../observability/logger.ts";
import { loadClusterProtocol } from "../protocols/cluster-protocol.ts";
import { isDiskFailure, withDiskAdvice } from "./disk-failure.ts";
import { readNewFolder, serveNewMachine } from "./new-machine.ts";
import { refuseOlderStart } from "./older-start.ts";
import { checkPlatform } from "./platform.ts";
import type { Serving } from "./serve.ts";

/** Exit codes of a replica's process. */
export const ExitCode = {
  /** The replica stopped on request. */
  Done: 0,
  /** The replica failed. */
  Failed: 1,
  /** The arguments or the configuration are invalid, and the operator must correct them. */
  Misconfigured: 2,
} as const;
export type ExitCode = (typeof ExitCode)[keyof typeof ExitCode];

/** How a replica is started, given its configuration. */
export type StartFunction = (configuration: ReplicaConfiguration, log: Log) => Promise<Serving>;

/** The process's arguments, output streams and stop signal. */
export interface Surroundings {
  readonly args: readonly string[];
  /** Writes machine-readable output: one line of JSON once the replica serves. */
  readonly stdout: (line: string) => void;
  /** Writes one line of human-readable output. */
  readonly stderr: (line: string) => void;
  /** Tells the parent process that the replica serves. */
  readonly ready?: () => void;
  /**
   * Tells the parent process why the replica failed or did not start. This also works when the log's disk is
   * full.
   */
  readonly reason?: (text: string) => void;
  /** Resolves with the signal's name when the process is told to stop. */
  readonly told: Promise<string>;
}

/** Flag that stops the replica when its standard input ends, so that a child does not outlive its parent. */
export const EXIT_WITH_STDIN = "exit-with-stdin";
/** Flag that lets a replay of the log give other results than the recorded ones. */
export const ACCEPT_CHANGED_RESULTS = "accept-changed-results";
/** Flag by which `destiny up` says that the author may edit the version in force. */
export const DEVELOPMENT = "development";
/**
 * Flag with the port of a relay on this machine, through which the replica dials its peers. `--wan` sets it.
 */
const WAN_RELAY = "wan-relay";
const PORT_MAX = 65_535;
const OPTIONS = {
  config: { type: "string" },
  program: { type: "string" },
  protocol: { type: "string" },
  edits: { type: "string" },
  [WAN_RELAY]: { type: "string" },
  [EXIT_WITH_STDIN]: { type: "boolean" },
  [ACCEPT_CHANGED_RESULTS]: { type: "boolean" },
  [DEVELOPMENT]: { type: "boolean" },
} as const;
const USAGE =
  "usage: node process/main.js --config DIRECTORY [--program FILE] [--protocol FILE] [--exit-with-stdin] [--accept-changed-results], e.g. --config cluster/replica-0";

/** What a replica's program adds to {@link runReplica}. */
export interface ProgramParts {
  /** The versions of the service that the program has. */
  readonly services?: readonly ServiceId[];
  /** The rules of those versions, the oldest first. */
  readonly rules?: readonly VersionRules[];
  /**
   * Called when the replica cannot start. Returns whether the folder now knows a later epoch, in which the
   * start is tried again.
   */
  readonly catchUp?: (directory: string) => Promise<boolean>;
}

/** Runs one replica from start to stop, and returns the exit code. Never rejects. */
export async function runReplica(
  surroundings: Surroundings,
  start: StartFunction,
  parts: ProgramParts = {},
): Promise<ExitCode> {
  let log: Log | undefined;
  const logOf = (options: LogOptions): Log => {
    log ??= openLog(options);
    return log;
  };
  const acceptsChangedResults = surroundings.args.includes(`--${ACCEPT_CHANGED_RESULTS}`);
  const run: StartFunction = async (configuration, own) => {
    const { protocol } = parseArgs({ args: [...surroundings.args], options: OPTIONS }).values;
    refuseOlderData(configuration.directory, { epoch: configuration.genesis });
    await loadClusterProtocol(configuration, protocol);
    return start({ ...configuration, acceptsChangedResults }, own);
  };
  try {
    checkPlatform();
    const directory = resolve(parseConfigFolder(surroundings.args));
    const started = await startFolder(directory, { ...parts, run, logOf });
    if (started === null) return reportRemoval(directory, surroundings);
    const { replica, member } = started;
    surroundings.stdout(readyLine(replica, member));
    surroundings.ready?.();
    started.log.logger.info(
      { ...replica.addresses, pid: process.pid },
      member === null || replica.disagrees ? "listening" : "serving",
    );
    const code = await runUntilStopped(replica, surroundings, started.log);
    return removalOf(directory) === null ? code : reportRemoval(directory, surroundings);
  } catch (error) {
    return reportStartFailure(withDiskAdvice(error), surroundings, log);
  } finally {
    await log?.flush();
  }
}

interface StartParts extends ProgramParts {
  readonly run: StartFunction;
  readonly logOf: (options: LogOptions) => Log;
}

/**
 * Starts what the folder holds: a replica, or a new machine, which has no member number. Null for the folder
 * of a removed machine.
 */
async function startFolder(
  directory: string,
  starting: StartParts,
): Promise<{ readonly replica: Serving; readonly member: number | null; readonly log: Log } | null> {
  const { run, logOf, catchUp, services = [] } = starting;
  await refuseOlderStart(directory, starting.rules);
  completeSteps(directory);
  if (removalOf(directory) !== null) return null;
  const folder = readNewFolder(directory);
  if (folder !== null) {
    const log = logOf({ level: folder.settings.logLevel });
    const replica = await serveNewMachine(folder, { log, services, start: (named) => run(named, log) });
    return { replica, member: null, log };
  }
  const configuration = loadReplicaConfiguration(directory);
  const { logLevel: level, member } = configuration;
  const log = logOf({ level, replica: member });
  try {
    return { replica: await run(configuration, log), member, log };
  } catch (error) {
    if (error instanceof ConfigurationError && (await catchUp?.(directory)))
      return startFolder(directory, starting);
    throw error;
  }
}

/**
 * Completes a rotation of keys or a removal that a crash has interrupted, and removes a machine that left
 * more than one epoch ago.
 */
function completeSteps(directory: string): void {
  if (removalOf(directory) !== null) return deleteSecrets(directory);
  const epochs = readEpochs(directory);
  if (epochs.length === 1) return;
  if (areNextKeysInForce(directory, epochs)) promoteNextKeys(directory);
  const last = configurationIn(directory, epochs);
  if (last !== null && leftBeforePreviousEpoch(last)) removeMachine(last);
}

/**
 * Tells the operator that the machine was removed from the cluster. The exit status is 0, so that a
 * supervisor does not start the machine again.
 */
function reportRemoval(directory: string, { stderr, reason }: Surroundings): ExitCode {
  const text = removalOf(directory) ?? "";
  reason?.(text);
  stderr(`destiny: ${text}`);
  return ExitCode.Done;
}

async function runUntilStopped(replica: Serving, surroundings: Surroundings, log: Log): Promise<ExitCode> {
  const end = await Promise.race([
    surroundings.told,
    replica.failed,
    ...(replica.ended ? [replica.ended] : []),
  ]);
  if (typeof end === "string") {
    log.logger.info(end === "removed" ? { reason: end } : { signal: end }, "stopping");
    await replica.stop();
    log.logger.info("stopped");
    return ExitCode.Done;
  }
  if (end instanceof ConfigurationError) throw end;
  logFailure(end, surroundings, log);
  // A failed replica is not stopped gracefully; the exit of the process releases its resources.
  return ExitCode.Failed;
}

/**
 * The line of JSON that tells an operator's script that the replica is ready, and at which addresses. A new
 * machine has no number yet.
 */
function readyLine({ addresses }: Serving, member: number | null): string {
  return JSON.stringify({ event: "ready", replica: member, pid: process.pid, ...addresses });
}

function parseConfigFolder(args: readonly string[]): string {
  try {
    const { values } = parseArgs({ args: [...args], options: OPTIONS });
    if (values.config !== undefined && values.config !== "") return values.config;
  } catch (error) {
    throw new ConfigurationError(`${errorText(error)}. ${USAGE}`);
  }
  throw new ConfigurationError(USAGE);
}

function reportStartFailure(error: unknown, surroundings: Surroundings, log: Log | undefined): ExitCode {
  const { stderr, reason } = surroundings;
  if (error instanceof StoppedWhileWaiting) {
    log?.logger.info(error.message);
    return ExitCode.Done;
  }
  if (error instanceof ConfigurationError) {
    reason?.(error.message);
    stderr(`destiny: ${error.message}`);
    return isDiskFailure(error) ? ExitCode.Failed : ExitCode.Misconfigured;
  }
  if (log === undefined) {
    reason?.(errorText(error));
    stderr(`destiny: ${errorStack(error)}`);
  } else logFailure(error, surroundings, log);
  return ExitCode.Failed;
}

/**
 * Logs a fatal error. A violated invariant is always a bug in this program, so its message differs from that
 * of other failures, such as disk errors.
 */
function logFailure(error: unknown, { reason }: Surroundings, { logger }: Log): void {
  const what =
    error instanceof InvariantViolation ? "broken invariant, please report it" : "the replica failed";
  reason?.(`${what}: ${errorText(error)}`);
  // A lost signer is no bug, so its stack would mislead, and its message already includes the cause.
  logger.fatal(error instanceof SignerUnavailable ? { reason: error.message } : { err: error }, what);
}

/**
 * Returns the function by which a member dials through the WAN relay that the arguments name; undefined if
 * they name none.
 */
export function wanSocketOpener(args: readonly string[], member: number): OpenSocket | undefined {
  const text = parseArgs({ args: [...args], options: OPTIONS }).values[WAN_RELAY];
  if (text === undefined) return undefined;
  const port = Number(text);
  if (!Number.isInteger(port) || port < 1 || port > PORT_MAX)
    throw new ConfigurationError(`--${WAN_RELAY} takes a port from 1 to ${PORT_MAX}, not ${text}`);
  return throughRelay(port, { member });
}
