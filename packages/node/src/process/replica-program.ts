import { resolve } from "node:path";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/features";
import { KeyValue } from "@destiny/core/service/key-value";
import type { Service } from "@destiny/core/service/service";
import { Countdown } from "@destiny/crypto/time/running-time";
import { settleService } from "../configuration/service-memory.ts";
import { parametersOf } from "../genesis/genesis.ts";
import { partLog } from "../observability/logger.ts";
import { guardService } from "../service/guard-service.ts";
import { endProcess } from "./end-process.ts";
import { DESCRIBE_SERVICE, EXIT_WITH_STDIN, ExitCode, runReplica } from "./run-replica.ts";
import { serve } from "./serve.ts";
import { onStopRequest } from "./stop-requests.ts";

/** How long a clean stop may take before the process ends anyway. */
const STOP_TIMEOUT_MILLIS = 15_000;

/** What the author of a program may choose; the rest its operator does. */
export interface ReplicaProgramOptions {
  /** What is replicated, in its initial state; the key-value store if absent. The same at every replica of a cluster. */
  readonly service?: Service;
}

/**
 * All that the program of a replica does: reads `--config DIRECTORY`, runs the replica until the process is told to stop, and
 * ends the process with an `ExitCode`. Never returns.
 */
export function replicaProgram(options: ReplicaProgramOptions = {}): Promise<never> {
  running ??= run(options);
  return running;
}

/** A process runs one replica, however often it is asked to. */
let running: Promise<never> | undefined;

async function run({ service }: ReplicaProgramOptions): Promise<never> {
  if (process.argv.includes(`--${DESCRIBE_SERVICE}`)) return describe(service);
  const { argv } = process;
  const program = service === undefined || argv[1] === undefined ? null : resolve(argv[1]);
  const replicated = service ?? new KeyValue();
  const parent = argv.includes(`--${EXIT_WITH_STDIN}`) ? process.ppid : null;
  // Whoever started us need not listen, and a log may be on a full disk.
  for (const stream of [process.stdout, process.stderr]) stream.on("error", () => undefined);
  const code = await runReplica(
    {
      args: process.argv.slice(2),
      stdout: (line) => void process.stdout.write(`${line}\n`),
      stderr: (line) => void process.stderr.write(`${line}\n`),
      reason: (text) => void process.send?.({ reason: text }, undefined, undefined, () => undefined),
      told: toldToStop(),
    },
    (configuration, log) => {
      settleService(configuration, replicated, program);
      const logger = partLog(log.logger, "service");
      const guarded = guardService(replicated, parametersOf(configuration.genesis), (level, event, fields) =>
        logger[level](fields, event),
      );
      return serve(configuration, log, guarded, parent);
    },
  );
  return endProcess(code);
}

/**
 * Tells whoever forked this process which service it has; null if the service does not say. The answer is for a new cluster, so a service
 * that cannot run at the newest feature level throws a `ConfigurationError`.
 */
function describe(service: Service = new KeyValue()): Promise<never> {
  guardService(service, { featureLevel: NEWEST_FEATURE_LEVEL }, () => undefined);
  return new Promise(() => {
    const end = (): never => process.exit(0);
    if (process.send === undefined) end();
    else process.send(service.id ?? null, end);
  });
}

/** The first request stops the replica cleanly; one that follows later, or a stop that takes too long, ends the process at once. */
function toldToStop(): Promise<string> {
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
