// The version files in a replica's or a follower's folder (docs/design.md#version-files).
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { KEY_VALUE } from "@destiny/core/key-value/key-value";
import type { ServiceVersion } from "@destiny/core/service/versions/versions";
import { replaceFile } from "@destiny/system/files/replace-file";
import type { HostLog } from "@destiny/system/host-log";
import { sourceOf } from "../../placement/module-sources.ts";
import type { EpochTerms } from "../../program/epoch-terms.ts";
import { describeService, isSameService } from "../../program/program.ts";
import { hasDigest } from "../../program/version-file/version-digest.ts";
import { decodeVersion, encodeVersion, type VersionFile } from "../../program/version-file/version-file.ts";
import { decodePrepared, encodePrepared, type NamedCode, PREPARED_NAME } from "./prepared-versions.ts";

/** The largest version file that replicas keep and serve: 64 MiB. */
export const KEPT_FILE_BYTES_MAX = 67_108_864;
/** The size of all version files of a replica, or of an export: 256 MiB. The oldest are left out. */
export const KEPT_BYTES_MAX = 268_435_456;

/** A version file with its text. */
export interface CarriedVersion extends VersionFile {
  readonly text: string;
}

/** The name under which an epoch's code is kept; null if the epoch runs no service of a user. */
export function keptNameOf({ service, programDigest }: NamedCode): string | null {
  if (service === undefined || isSameService(service, KEY_VALUE)) return null;
  const id = JSON.stringify([service.name, service.version]);
  return programDigest ?? `unapproved-${createHash("sha256").update(id).digest("hex").slice(0, 16)}`;
}

/** Each {@link keptNameOf} of these epochs, with the first epoch that has it. */
export function keptNamesOf<Epoch extends EpochTerms>(epochs: readonly Epoch[]): Map<string, Epoch> {
  const names = new Map<string, Epoch>();
  for (const epoch of epochs) {
    const name = keptNameOf(epoch);
    if (name !== null && !names.has(name)) names.set(name, epoch);
  }
  return names;
}

/** The path of a version file within its replica's or follower's folder. */
export function keptFile(name: string): string {
  return join("version-files", `${name}.json`);
}

/** Decodes the file `where`, and runs nothing. Throws {@link ConfigurationError} unless it fits the epoch. */
export function checkCarried(text: string, epoch: NamedCode, where: string): CarriedVersion {
  const { service = null, programDigest } = epoch;
  try {
    const file = decodeVersion(text, where);
    const isApproved = programDigest === undefined || hasDigest(file.modules, programDigest);
    if (isApproved && isSameService(file.service, service)) return { ...file, text };
  } catch (error) {
    if (!(error instanceof ConfigurationError)) throw error;
  }
  const what = programDigest === undefined ? "an intact version file" : "the approved code";
  throw new ConfigurationError(`${where} has been changed: it is not ${what} of ${describeService(service)}`);
}

/** Writes a version file, unless the folder has this text already. */
export function saveKept(directory: string, name: string, text: string): void {
  const path = join(directory, keptFile(name));
  mkdirSync(dirname(path), { recursive: true });
  if (!existsSync(path) || readFileSync(path, "utf8") !== text) replaceFile(path, text, 0o600);
}

/** The versions for which the data was prepared, as far as a folder knows them. */
export function readPrepared(directory: string): NamedCode[] {
  const path = join(directory, keptFile(PREPARED_NAME));
  return existsSync(path) ? decodePrepared(readFileSync(path, "utf8")) : [];
}

/** Adds a version to that list. */
export function savePrepared(directory: string, code: NamedCode): void {
  saveKept(directory, PREPARED_NAME, encodePrepared([...readPrepared(directory), code]));
}

/** Keeps the code of each epoch that a replica runs. */
export class KeptVersions {
  readonly #directory: string;
  readonly #log: HostLog;
  readonly #bytesMax: number;
  #lastName: string | null = null;

  constructor(directory: string, log: HostLog, bytesMax: number = KEPT_BYTES_MAX) {
    this.#directory = directory;
    this.#log = log;
    this.#bytesMax = bytesMax;
  }

  /**
   * Saves the modules of the version that runs an epoch, unless the epoch names other code. With
   * `isPrepared`, that epoch has not begun, and may never begin. Never throws.
   */
  keep(epoch: EpochTerms, version: ServiceVersion, isPrepared = false): void {
    const name = keptNameOf(epoch);
    if (name === null || name === this.#lastName) return;
    try {
      const modules = sourceOf(version)?.();
      if (modules === undefined || (name === epoch.programDigest && !hasDigest(modules, name))) return;
      const text = encodeVersion(version, modules);
      if (Buffer.byteLength(text) > KEPT_FILE_BYTES_MAX)
        throw new Error(`it has more than ${KEPT_FILE_BYTES_MAX / 2 ** 20} MiB`);
      saveKept(this.#directory, name, text);
      if (isPrepared) savePrepared(this.#directory, epoch);
      this.#removeOldest(join(this.#directory, keptFile(name)));
      this.#lastName = name;
    } catch (error) {
      this.#log("warn", "cannot keep the version file for histories and exports", { why: String(error) });
    }
  }

  #removeOldest(inForce: string): void {
    const others = readdirSync(dirname(inForce))
      .map((name) => join(dirname(inForce), name))
      .filter((path) => path !== inForce)
      .map((path) => ({ path, stats: statSync(path) }))
      .sort((one, other) => other.stats.mtimeMs - one.stats.mtimeMs);
    let bytes = statSync(inForce).size;
    for (const { path, stats } of others) {
      bytes += stats.size;
      if (bytes > this.#bytesMax) rmSync(path);
    }
  }
}
