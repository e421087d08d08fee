import type { ServiceId } from "@destiny/core/service/service";
import { type Genesis, parametersOf } from "../../genesis/genesis.ts";
import { interceptReplicaProgram } from "../../process/replica-program.ts";
import { guardProcess, hardenProcess } from "../../service/guard-service.ts";
import { loadService } from "../../service/loading/load-service.ts";
import { ServiceVersions } from "../../service/service-versions.ts";
import type { Execution } from "./replay-log.ts";

/** Options of {@link openService}. */
export interface OpenServiceOptions {
  /** The module of the service; the key-value store if absent. */
  readonly program?: string | undefined;
  /** The service that has run, if the genesis names none. */
  readonly assumed?: ServiceId | null | undefined;
  /** False if only the id of the service is needed, so that the built-ins need not be frozen. */
  readonly executesCommands?: boolean;
  readonly log: (line: string) => void;
}

/**
 * Loads a program into this process, in the version and at the feature level of an epoch. Throws
 * `ConfigurationError` if that is impossible.
 */
export async function openService(
  genesis: Genesis,
  { program, assumed, executesCommands = true, log }: OpenServiceOptions,
): Promise<Execution> {
  // Install the guards against non-determinism before the module is loaded, because the module may keep a
  // reference to `Date.now` or compute a local date.
  if (program !== undefined) guardProcess(parametersOf(genesis));
  const loaded =
    program === undefined ? undefined : await Promise.race([interceptReplicaProgram(), loadService(program)]);
  if (program !== undefined && executesCommands) hardenProcess();
  const versions = new ServiceVersions(loaded, { assumed, log: (_, event) => log(event) });
  return { service: versions.open(genesis), convert: versions.convert };
}
