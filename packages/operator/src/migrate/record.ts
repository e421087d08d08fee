// The file by which a repeated migration knows its own copy, and how far it has come.
import { createHash } from "node:crypto";
import { existsSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { machineFolders } from "@destiny/node/configuration/machine-folders";
import { storeFolderOf } from "@destiny/node/configuration/older-folder";
import { readJsonFile } from "@destiny/node/files/json-file";
import { toJsonText } from "@destiny/node/files/secret-file";
import { replaceFile } from "@destiny/system/files/replace-file";
import { z } from "zod";

const FILE_NAME = "migration.json";
const STAGES = ["copied", "changing", "done"] as const;
const SHAPE = z.strictObject({ format: z.literal(1), source: z.string(), stage: z.enum(STAGES) });

/** What a migration has noted in its copy. */
export interface MigrationRecord {
  /** The {@link fingerprintOf} the original when it was copied. */
  readonly source: string;
  /** From "changing" on, a pending change may be the migration's own. */
  readonly stage: (typeof STAGES)[number];
}

/** Undefined if no migration has made this folder. Throws `ConfigurationError`. */
export function readRecord(directory: string): MigrationRecord | undefined {
  const path = join(directory, FILE_NAME);
  return existsSync(path) ? readJsonFile(path, SHAPE, "delete the folder, and migrate again") : undefined;
}

/** Replaces the record atomically. */
export function writeRecord(directory: string, { source, stage }: MigrationRecord): void {
  replaceFile(join(directory, FILE_NAME), toJsonText({ format: 1, source, stage }));
}

/** A digest of the sizes and times of an export, or of a cluster's stores. It changes when the cluster runs again. */
export function fingerprintOf(source: string): string {
  const hash = createHash("sha256");
  for (const path of statSync(source).isFile() ? [source] : storedFilesOf(source)) {
    const { size, mtimeMs } = statSync(path);
    hash.update(`${size} ${mtimeMs}\n`);
  }
  return hash.digest("hex");
}

function storedFilesOf(cluster: string): string[] {
  const stores = machineFolders(cluster).map(storeFolderOf).filter(existsSync);
  const entries = stores.flatMap((store) => readdirSync(store, { recursive: true, withFileTypes: true }));
  const files = entries.filter((entry) => entry.isFile() && !entry.name.endsWith("lock"));
  return [
    join(cluster, "genesis.json"),
    ...files.map(({ parentPath, name }) => join(parentPath, name)).sort(),
  ];
}
