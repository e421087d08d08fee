import { existsSync } from "node:fs";
import { join } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { ServiceId } from "@destiny/core/service/interface/service";
import {
  describeService,
  describeVersions,
  isSameService,
  type Program,
  versionsOf,
} from "@destiny/runtime/program/program";
import { readCodeFile } from "@destiny/system/files/code-file";
import { parseJson } from "@destiny/system/files/read-json";
import { replaceFile } from "@destiny/system/files/replace-file";
import { z } from "zod";
import { checkShape, readJsonFile } from "../files/json-file.ts";
import { toJsonText } from "../files/secret-file.ts";
import { serviceId } from "../genesis/shape.ts";
import { dataPath } from "../store/file/layout.ts";
import type { ReplicaConfiguration } from "./replica-configuration.ts";

/** Name of the file in a replica's folder. */
const FILE_NAME = "service.json";
const FORMAT_VERSION = 1;
const REMEDY = "correct it, or remove the file and start the replica with --program FILE";

/** The record, in a replica's folder, of the service that the replica ran last. */
export interface ServiceMemory {
  /** Null if the service has no id. */
  readonly service: ServiceId | null;
  /** Absolute path of the service's module or program; null for the built-in key-value store. */
  readonly program: string | null;
}

const shape = z.strictObject({
  format: z.literal(FORMAT_VERSION),
  service: serviceId.nullable(),
  program: z.string().nullable(),
});

/**
 * Reads `service.json`; undefined if the file does not exist. Throws {@link ConfigurationError} for an
 * invalid file. A program that is to run must come from {@link rememberedProgram}.
 */
export function readServiceMemory(directory: string): ServiceMemory | undefined {
  const path = join(directory, FILE_NAME);
  if (!existsSync(path)) return undefined;
  const { service, program } = readJsonFile(path, shape, REMEDY);
  return { service, program };
}

/** The program that the folder names, if this process may run it. Throws {@link ConfigurationError}. */
export function rememberedProgram(directory: string): string | undefined {
  if (!readServiceMemory(directory)?.program) return undefined;
  const path = join(directory, FILE_NAME);
  return checkShape(path, parseJson(readCodeFile(path), path), shape, REMEDY).program ?? undefined;
}

/** Replaces `service.json` atomically. */
export function writeServiceMemory(directory: string, { service, program }: ServiceMemory): void {
  replaceFile(join(directory, FILE_NAME), toJsonText({ format: FORMAT_VERSION, service, program }));
}

/**
 * Checks that `service` has the version of the cluster's service, and records that version with the program
 * in the replica's folder. The cluster's service is the one that the genesis names, or else the one already
 * recorded in the folder. Throws {@link ConfigurationError} on a mismatch.
 */
export function checkAndRecordService(
  configuration: ReplicaConfiguration,
  service: Program,
  program: string | null,
): void {
  const { directory, genesis, dataDirectory } = configuration;
  const before = readServiceMemory(directory);
  const versions = versionsOf(service);
  const expected = genesis.service ?? before?.service;
  if (expected !== undefined && !versions.some((each) => isSameService(expected, each))) {
    throw new ConfigurationError(
      `the cluster of ${directory} runs ${describeService(expected)}, and this program has ${describeVersions(versions)}: ` +
        `start the replica with --program FILE, the module that has ${describeService(expected)}`,
    );
  }
  const running = expected ?? versions[0] ?? null;
  // Without a record, the service that created the data is unknown.
  if (expected === undefined && existsSync(dataPath(dataDirectory))) return;
  if (before !== undefined && isSameService(before.service, running) && before.program === program) return;
  try {
    writeServiceMemory(directory, { service: running, program });
  } catch {
    // A read-only folder cannot store the record. The operator must then name the program at every start.
  }
}
