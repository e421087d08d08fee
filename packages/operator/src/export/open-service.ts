import { resolve } from "node:path";
import type { ServiceId } from "@destiny/core/service/interface/service";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { interceptReplicaProgram } from "@destiny/node/process/replica-program";
import { ServiceVersions } from "@destiny/node/versions/service-versions";
import { hardenWhenShared, prepareForProgram } from "@destiny/runtime/execution/guard-process";
import { requestStack } from "@destiny/runtime/execution/stack-check";
import { loadService } from "@destiny/runtime/loading/load-service";
import { noteModules } from "@destiny/runtime/placement/module-sources";
import { inspectProgram, modulesOf } from "@destiny/runtime/upgrades/approval/program-files";
import type { Execution } from "./replay-log.ts";

/** Options of {@link openService}. */
export interface OpenServiceOptions {
  /** The module of the service; the key-value store if absent. */
  readonly program?: string | undefined;
  /** The service that has run, if the genesis names none. */
  readonly assumed?: ServiceId | null | undefined;
  /** False if only the id of the service is needed, so that the built-ins need not be frozen. */
  readonly executesCommands?: boolean;
  /**
   * The folder of the replica whose log is replayed. Its copy of the approved program runs as it did in the
   * replica.
   */
  readonly directory?: string;
  readonly log: (line: string) => void;
}

/**
 * Loads a program into this process, in the version and at the feature level of an epoch. Throws
 * `ConfigurationError` if that is impossible.
 */
export async function openService(
  genesis: Genesis,
  { program, assumed, directory, executesCommands = true, log }: OpenServiceOptions,
): Promise<Execution> {
  if (program !== undefined) prepareForProgram(modulesOf(program), genesis);
  const loaded =
    program === undefined ? undefined : await Promise.race([interceptReplicaProgram(), loadService(program)]);
  if (program && loaded) noteModules(loaded, modulesOf(program));
  const served = () => interceptReplicaProgram(loaded);
  const inspected =
    program && loaded && directory
      ? await inspectProgram({ file: resolve(program), program: loaded, directory, mayDiffer: false, served })
      : undefined;
  // An export must also work when the approved program is lost.
  const code = inspected && { ...inspected, mayDiffer: true, keep: undefined, forget: undefined };
  if (program !== undefined && executesCommands) hardenWhenShared();
  const versions = new ServiceVersions(loaded, {
    assumed,
    code,
    prepareStack: requestStack,
    log: (_, event) => log(event),
  });
  return { service: versions.open(genesis), convert: versions.convert };
}
