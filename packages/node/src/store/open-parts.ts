import { finishCompaction } from "./compaction-files.ts";
import type { ChecksummedDatabase } from "./file/checksummed-database.ts";
import { DirectoryLock } from "./file/directory-lock.ts";
import { DiskHealth } from "./file/disk-health.ts";
import { type OpenLog, openLog } from "./open-log.ts";
import * as opening from "./opening.ts";
import type { NodeFile } from "./state/node-file.ts";
import type { StoreOptions } from "./store-types.ts";

/** The open files of a store. */
export interface StoreParts extends OpenLog {
  readonly lock: DirectoryLock;
  readonly database: ChecksummedDatabase;
  readonly nodeFile: NodeFile;
  readonly health: DiskHealth;
}

/**
 * Opens or creates the files of a store, and hands them to `assemble`. If the promise rejects, nothing is
 * left open.
 */
export async function openParts<T>(options: StoreOptions, assemble: (parts: StoreParts) => T): Promise<T> {
  const { dir } = options;
  opening.prepareDirectory(dir);
  const lock = DirectoryLock.take(dir);
  let store: T | undefined;
  // A failure during the opening is thrown instead.
  const health = new DiskHealth((failure) => store && options.failed(failure), options.damaged);
  const opened: { close(): unknown }[] = [health];
  try {
    finishCompaction(dir);
    const expected = opening.identityOf(options.cluster, options.replica);
    const exists = opening.checkDataFile(dir);
    const { run = 0, position = 0 } = (await options.recall?.()) ?? {};
    const mark = { run, position };
    if (!exists) await health.timed(opening.initialise(dir, expected, mark));
    const database = opening.openDatabase(dir);
    opened.push(database);
    opening.withReadAdvice(dir, () => opening.checkIdentity(database, dir, expected));
    const log = await openLog(options, { database, health, mark });
    opened.push(log.durable);
    const nodeFile = opening.openNodes(dir);
    opened.push(nodeFile);
    store = opening.withReadAdvice(dir, () => assemble({ ...log, lock, database, nodeFile, health }));
    return store;
  } catch (error) {
    for (const part of opened.reverse()) await part.close();
    lock.release();
    throw error;
  }
}
