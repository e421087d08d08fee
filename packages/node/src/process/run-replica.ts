import { parseArgs } from "node:util";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { InvariantViolation } from "@destiny/core/kernel/invariant";
import {
  loadReplicaConfiguration,
  type ReplicaConfiguration,
} from "../configuration/replica-configuration.ts";
import { type Log, openLog } from "../observability/logger.ts";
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
export type Start = (configuration: ReplicaConfiguration, log: Log) => Promise<Serving>;

/** The process's arguments, output streams and stop signal. */
export interface Surroundings {
  readonly args: readonly string[];
  /** Writes machine-readable output: one line of JSON once the replica serves. */
  readonly stdout: (line: string) => void;
  /** Writes one line of human-readable output. */
  readonly stderr: (line: string) => void;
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
/** Flag that makes the program report its service's id to the parent process and exit. */
export const DESCRIBE_SERVICE = "describe-service";
/** Flag that says, beside {@link DESCRIBE_SERVICE}, that the standard input has founding data as JSON. */
export const FOUNDING_ON_STDIN = "founding-on-stdin";
/** A replay of the log may differ from the recorded results. */
const ACCEPT_CHANGED_RESULTS = "accept-changed-results";
const OPTIONS = {
  config: { type: "string" },
  program: { type: "string" },
  [EXIT_WITH_STDIN]: { type: "boolean" },
  [ACCEPT_CHANGED_RESULTS]: { type: "boolean" },
} as const;
const USAGE =
  "usage: node process/main.js --config DIRECTORY [--program FILE] [--exit-with-stdin] [--accept-changed-results], e.g. --config cluster/replica-0";

/** Runs one replica from start to stop, and returns the exit code. Never rejects. */
export async function runReplica(surroundings: Surroundings, start: Start): Promise<ExitCode> {
  let log: Log | undefined;
  try {
    checkPlatform();
    const configuration = loadReplicaConfiguration(configFolder(surroundings.args));
    log = openLog({ level: configuration.logLevel, replica: configuration.id });
    const acceptsChangedResults = surroundings.args.includes(`--${ACCEPT_CHANGED_RESULTS}`);
    const replica = await start({ ...configuration, acceptsChangedResults }, log);
    surroundings.stdout(readyLine(replica, configuration));
    log.logger.info({ ...replica.addresses, pid: process.pid }, "serving");
    return await untilTheEnd(replica, surroundings, log);
  } catch (error) {
    return explain(error, surroundings, log);
  } finally {
    await log?.flush();
  }
}

async function untilTheEnd(replica: Serving, surroundings: Surroundings, log: Log): Promise<ExitCode> {
  const end = await Promise.race([surroundings.told, replica.failed]);
  if (typeof end === "string") {
    log.logger.info({ signal: end }, "stopping");
    await replica.stop();
    log.logger.info("stopped");
    return ExitCode.Done;
  }
  if (end instanceof ConfigurationError) throw end;
  logFailure(end, surroundings, log);
  // A failed replica is not stopped gracefully; the exit of the process releases its resources.
  return ExitCode.Failed;
}

/** The line of JSON that tells the parent process that the replica is ready, and at which addresses. */
function readyLine({ addresses }: Serving, { id }: ReplicaConfiguration): string {
  return JSON.stringify({ event: "ready", replica: id, pid: process.pid, ...addresses });
}

function configFolder(args: readonly string[]): string {
  try {
    const { values } = parseArgs({ args: [...args], options: OPTIONS });
    if (values.config !== undefined && values.config !== "") return values.config;
  } catch (error) {
    throw new ConfigurationError(`${error instanceof Error ? error.message : String(error)}. ${USAGE}`);
  }
  throw new ConfigurationError(USAGE);
}

function explain(error: unknown, surroundings: Surroundings, log: Log | undefined): ExitCode {
  const { stderr, reason } = surroundings;
  if (error instanceof ConfigurationError) {
    reason?.(error.message);
    stderr(`destiny: ${error.message}`);
    return ExitCode.Misconfigured;
  }
  if (log === undefined) {
    reason?.(messageOf(error));
    stderr(`destiny: ${error instanceof Error ? (error.stack ?? error.message) : String(error)}`);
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
  reason?.(`${what}: ${messageOf(error)}`);
  logger.fatal({ err: error }, what);
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
