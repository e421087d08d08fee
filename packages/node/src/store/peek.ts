import { existsSync, mkdtempDisposableSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join, resolve } from "node:path";
import { isTreeOnDisk, rootIn } from "@destiny/core/replica/checkpoints/forms/tree-form";
import { digestOf } from "@destiny/crypto/hash/sha256";
import type { ChecksummedDatabase } from "./file/checksummed-database.ts";
import { DirectoryLock } from "./file/directory-lock.ts";
import { dataPath } from "./file/layout.ts";
import { hashedCollectionIn } from "./hashed-state.ts";
import * as opening from "./opening.ts";
import { Checkpoints } from "./state/checkpoint.ts";
import { readOnlyNodes } from "./state/node-table.ts";

/** What decides whether this version can open a store. */
export interface StoreFacts {
  readonly storeFormat: number;
  /** Of the newest checkpoint. */
  readonly hashedCollection?: string | undefined;
}

/**
 * Reads the store of a stopped replica, and changes no byte in its folder. `hasCollections` is false for the
 * key-value store. Undefined if there is no store.
 * @throws ConfigurationError when the replica runs, or its store is damaged
 */
export async function peekAtStore(dir: string, hasCollections: boolean): Promise<StoreFacts | undefined> {
  using stack = new DisposableStack();
  if (existsSync(join(dir, "lock"))) stack.adopt(DirectoryLock.take(dir), (lock) => lock.release());
  if (!opening.checkDataFile(dir)) return undefined;
  const database = opening.openDatabase(stack.use(linkFromScratch(dataPath(dir))).path, true);
  try {
    return opening.withReadAdvice(dir, () => ({
      storeFormat: opening.identityIn(database, dir).format,
      hashedCollection: hasCollections ? hashedCollectionOf(database, dir) : undefined,
    }));
  } finally {
    await database.close();
  }
}

/**
 * A temporary folder with a link to an LMDB file. LMDB writes a table of readers beside the path that it opens,
 * also if it only reads.
 */
export function linkFromScratch(file: string): Disposable & { readonly path: string } {
  const scratch = mkdtempDisposableSync(join(tmpdir(), "destiny-peek-"));
  symlinkSync(resolve(file), join(scratch.path, basename(file)));
  return scratch;
}

function hashedCollectionOf(database: ChecksummedDatabase, dir: string): string | undefined {
  const file = opening.openNodes(dir, true);
  try {
    const nodes = readOnlyNodes(database, file);
    const record = new Checkpoints(database, nodes).newest()?.page(1);
    if (record === undefined || !isTreeOnDisk([record, record])) return undefined;
    return hashedCollectionIn(nodes, rootIn(record), digestOf);
  } finally {
    file.close();
  }
}
