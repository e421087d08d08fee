import { existsSync, mkdirSync, readdirSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { SequenceNumber } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { commitCompaction, draftDirectory } from "./compaction-files.ts";
import type { ChecksummedDatabase } from "./file/checksummed-database.ts";
import { DataFile } from "./file/data-file.ts";
import { DirectoryLock } from "./file/directory-lock.ts";
import { StoreFailure } from "./file/disk-health.ts";
import { dataPath, logPath, METADATA_KEYS, nodesPath } from "./file/layout.ts";
import { openingError } from "./file/opening-errors.ts";
import { type Account, accountAfter, type Change, type StoredAccount, unitOf } from "./file/unit.ts";
import * as opening from "./opening.ts";
import { Checkpoints } from "./state/checkpoint.ts";
import { appendNode, type NodeBuffer } from "./state/node-buffer.ts";
import type { NodeFile } from "./state/node-file.ts";
import { NodePlaces } from "./state/node-places.ts";
import { type NodeTable, readOnlyNodes } from "./state/node-table.ts";
import { Store, type StoreOptions } from "./store.ts";

export interface CompactionOptions
  extends Pick<StoreOptions, "dir" | "cluster" | "replica" | "keptKinds" | "recall"> {
  /**
   * The slot that a live log record proves stable, or 0. Checkpoints that a stable one supersedes are
   * dropped.
   */
  readonly stableSeqIn: (record: Uint8Array) => SequenceNumber;
}

/** The size of a store's files before and after a compaction. */
export interface Compaction {
  readonly bytesBefore: number;
  readonly bytesAfter: number;
}

/** Bytes that are copied in one transaction. */
const PIECE_BYTES = 4_194_304;

/**
 * Rewrites the store of a stopped replica without free space, the retained log and superseded checkpoints. A crash
 * at any point loses nothing else.
 * @throws ConfigurationError when there is no store, or it is in use or damaged, or the disk has no room for
 * the copy
 */
export async function compactStore(options: CompactionOptions): Promise<Compaction> {
  const { dir } = options;
  if (!existsSync(dataPath(dir)))
    throw new ConfigurationError(`There is no store in ${dir}. Name a replica that has run.`);
  const bytesBefore = bytesIn(dir);
  const stable = await compactLog(options);
  const lock = DirectoryLock.take(dir);
  try {
    await writeDraft(dir, stable);
    commitCompaction(dir);
    return { bytesBefore, bytesAfter: bytesIn(dir) };
  } catch (error) {
    rmSync(draftDirectory(dir), { recursive: true, force: true });
    throw openingError(dataPath(dir), error);
  } finally {
    lock.release();
  }
}

function bytesIn(dir: string): number {
  const segments = existsSync(logPath(dir)) ? readdirSync(logPath(dir)) : [];
  const paths = [dataPath(dir), nodesPath(dir), ...segments.map((name) => join(logPath(dir), name))];
  return paths.reduce((sum, path) => sum + (statSync(path, { throwIfNoEntry: false })?.size ?? 0), 0);
}

/** Drops the retained log, and returns the newest stable slot. */
async function compactLog({ stableSeqIn, ...options }: CompactionOptions): Promise<SequenceNumber> {
  // `rewriteLog` rejects with the failure. With a segment size of 1, the new segment gets no spare room.
  const store = await Store.open({
    ...options,
    historyBytesMax: 0,
    segmentBytes: 1,
    failed: () => undefined,
  });
  try {
    let stable = 0;
    for (const { value } of store.records()) stable = Math.max(stable, stableSeqIn(value));
    await store.rewriteLog();
    return stable;
  } catch (error) {
    throw openingError(logPath(options.dir), error instanceof StoreFailure ? error.cause : error);
  } finally {
    await store.close();
  }
}

async function writeDraft(dir: string, stable: SequenceNumber): Promise<void> {
  const database = opening.openDatabase(dir);
  let file: NodeFile | undefined;
  try {
    file = opening.openNodes(dir);
    await copyStore({ database, nodes: readOnlyNodes(database, file) }, dir, stable);
  } finally {
    file?.close();
    await database.close();
  }
}

async function copyStore(
  { database, nodes }: { readonly database: ChecksummedDatabase; readonly nodes: NodeTable },
  dir: string,
  stable: SequenceNumber,
): Promise<void> {
  const account = opening.checkAccount(database, dir);
  const draft = draftDirectory(dir);
  mkdirSync(draft, { mode: 0o700 });
  const copy = opening.openDatabase(draft);
  try {
    const writer = new RecordWriter(copy);
    const needed = new Checkpoints(database, nodes).needed(stable);
    const { identity, checkpointMeta } = METADATA_KEYS;
    for (const key of [identity, checkpointMeta, ...needed.pages])
      await writer.add({ key, value: valueAt(database, key), isNew: true });
    for (const record of needed.records) await writer.add(record);
    await copyNodes(readNodesInPieces(nodes, needed.nodes), copy, draft);
    await writer.finish(account);
    opening.checkAccount(copy, draft);
  } finally {
    await copy.close();
  }
  DataFile.fit(dataPath(draft));
  opening.checkDataFile(draft);
}

function valueAt(database: ChecksummedDatabase, key: Buffer): Uint8Array {
  return present(database.read(key), "a record that was listed");
}

async function copyNodes(
  pieces: Iterable<NodeBuffer[]>,
  copy: ChecksummedDatabase,
  draft: string,
): Promise<void> {
  const file = opening.openNodes(draft);
  try {
    const places = new NodePlaces(copy);
    for (const piece of pieces) {
      const added = await file.write(piece);
      for (const buffer of piece) buffer.release();
      await copy.commit(places.change({ added, removed: [] }));
    }
  } finally {
    file.close();
  }
}

function* readNodesInPieces(nodes: NodeTable, ids: Iterable<number>): Generator<NodeBuffer[]> {
  let piece: NodeBuffer[] = [];
  let size = 0;
  for (const id of ids) {
    const bytes = present(nodes.read(id, true), "a node that was listed");
    appendNode(piece, id, bytes);
    size += bytes.length;
    if (size < PIECE_BYTES) continue;
    yield piece;
    piece = [];
    size = 0;
  }
  if (piece.length > 0) yield piece;
}

/**
 * Writes records into a new database in transactions of limited size, and tracks their key count and
 * checksum.
 */
class RecordWriter {
  readonly #database: ChecksummedDatabase;
  #account: Account = { keys: 0, checksum: 0 };
  #changes: Change[] = [];
  #bytes = 0;

  constructor(database: ChecksummedDatabase) {
    this.#database = database;
  }

  async add(change: Change): Promise<void> {
    this.#changes.push(change);
    this.#bytes += change.value?.length ?? 0;
    if (this.#bytes >= PIECE_BYTES) await this.#flush();
  }

  /** Writes the account (key count and checksum), with the original's mark and salt. */
  async finish(original: StoredAccount): Promise<void> {
    await this.#flush();
    const value = Buffer.from(JSON.stringify({ ...original, ...this.#account }));
    await this.#database.commit([{ key: METADATA_KEYS.account, value }]);
  }

  async #flush(): Promise<void> {
    if (this.#changes.length === 0) return;
    const unit = unitOf(this.#changes);
    this.#account = accountAfter(this.#account, [unit]);
    this.#changes = [];
    this.#bytes = 0;
    await this.#database.commit(unit.operations);
  }
}
