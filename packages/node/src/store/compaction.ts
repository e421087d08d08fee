import { existsSync, mkdirSync, rmSync, statSync } from "node:fs";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { SequenceNumber } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { commitCompaction, draftDirectory, finishCompaction } from "./compaction-files.ts";
import { DataFile } from "./file/data-file.ts";
import { DirectoryLock } from "./file/directory-lock.ts";
import { dataPath, logRange, METADATA_KEYS, nodesPath, parseLogKey } from "./file/layout.ts";
import { openingError } from "./file/opening-errors.ts";
import type { SealedDatabase } from "./file/sealed-database.ts";
import { KeptTail } from "./log/recall.ts";
import { Retention } from "./log/retention.ts";
import { type Account, accountAfter, type Change, type StoredAccount, unitOf } from "./log/unit.ts";
import * as opening from "./opening.ts";
import { Checkpoints } from "./state/checkpoint.ts";
import type { NewNode, NodeFile } from "./state/node-file.ts";
import { NodePlaces } from "./state/node-places.ts";
import { type NodeTable, readOnlyNodes } from "./state/node-table.ts";
import type { StoreOptions } from "./store.ts";

export interface CompactionOptions
  extends Pick<StoreOptions, "dir" | "cluster" | "replica" | "keptKinds" | "keeper"> {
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
 * Rewrites the store of a stopped replica without free space, history and superseded checkpoints. After a
 * crash at any point the store is either the old one or the new one.
 * @throws ConfigurationError when there is no store, or it is in use or damaged, or the disk has no room for
 * the copy
 */
export async function compactStore(options: CompactionOptions): Promise<Compaction> {
  const { dir } = options;
  if (!existsSync(dataPath(dir)))
    throw new ConfigurationError(`There is no store in ${dir}. Name a replica that has run.`);
  const lock = DirectoryLock.take(dir);
  try {
    finishCompaction(dir);
    const bytesBefore = bytesIn(dir);
    await writeDraft(options);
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
  const paths = [dataPath(dir), nodesPath(dir)];
  return paths.reduce((sum, path) => sum + (statSync(path, { throwIfNoEntry: false })?.size ?? 0), 0);
}

async function writeDraft(options: CompactionOptions): Promise<void> {
  const { dir, cluster, replica, keeper } = options;
  opening.checkDataFile(dir);
  const database = opening.openDatabase(dir);
  let file: NodeFile | undefined;
  try {
    opening.checkIdentity(database, dir, opening.identityOf(cluster, replica));
    // After a crash, the keeper (the signer's journal) may have writes that the file lacks. Apply them before
    // copying, because they refer to the records as they are now.
    await (await KeptTail.recall(await keeper?.()))?.takeOver(database, dir);
    file = opening.openNodes(dir);
    const nodes = readOnlyNodes(database, file);
    opening.checkNodes(dir, file);
    await copyStore({ database, nodes }, options);
  } finally {
    file?.close();
    await database.close();
  }
}

async function copyStore(
  { database, nodes }: { readonly database: SealedDatabase; readonly nodes: NodeTable },
  { dir, keptKinds = [], stableSeqIn }: CompactionOptions,
): Promise<void> {
  const retention = new Retention(0, keptKinds);
  const account: StoredAccount = opening.restore(database, dir, retention);
  const draft = draftDirectory(dir);
  mkdirSync(draft, { mode: 0o700 });
  const copy = opening.openDatabase(draft);
  try {
    const writer = new RecordWriter(copy);
    let stable = 0;
    const log = logRange(opening.epochIn(database));
    for (const key of database.keys(log.start, log.end)) {
      if (retention.isRetired(present(parseLogKey(key), "a key that the account covers"))) continue;
      const value = valueAt(database, key);
      stable = Math.max(stable, stableSeqIn(value));
      await writer.add({ key, value, isNew: true });
    }
    const needed = new Checkpoints(database, nodes).needed(stable);
    const { identity, watermarks, checkpointMeta } = METADATA_KEYS;
    for (const key of [identity, watermarks, checkpointMeta, ...needed.pages])
      await writer.add({ key, value: valueAt(database, key), isNew: true });
    for (const record of needed.records) await writer.add(record);
    await copyNodes(readNodesInPieces(nodes, needed.nodes), copy, draft);
    await writer.finish(account);
    opening.restore(copy, draft, new Retention(0, keptKinds));
  } finally {
    await copy.close();
  }
  DataFile.fit(dataPath(draft));
  opening.checkDataFile(draft);
}

function valueAt(database: SealedDatabase, key: Buffer): Uint8Array {
  return present(database.read(key), "a record that was listed");
}

async function copyNodes(pieces: Iterable<NewNode[]>, copy: SealedDatabase, draft: string): Promise<void> {
  const file = opening.openNodes(draft);
  try {
    const places = new NodePlaces(copy);
    for (const piece of pieces) {
      const written = await file.write(piece);
      const added = piece.map(({ id }, at) => ({ id, place: written[at] as number }));
      await copy.commit(places.change({ added, removed: [] }));
    }
  } finally {
    file.close();
  }
}

function* readNodesInPieces(nodes: NodeTable, ids: Iterable<number>): Generator<NewNode[]> {
  let piece: NewNode[] = [];
  let size = 0;
  for (const id of ids) {
    const bytes = present(nodes.read(id), "a node that was listed");
    piece.push({ id, bytes });
    size += bytes.length;
    if (size < PIECE_BYTES) continue;
    yield piece;
    [piece, size] = [[], 0];
  }
  if (piece.length > 0) yield piece;
}

/**
 * Writes records into a new database in transactions of limited size, and tracks their key count and
 * checksum.
 */
class RecordWriter {
  readonly #database: SealedDatabase;
  #account: Account = { keys: 0, checksum: 0 };
  #changes: Change[] = [];
  #bytes = 0;

  constructor(database: SealedDatabase) {
    this.#database = database;
  }

  async add(change: Change): Promise<void> {
    this.#changes.push(change);
    this.#bytes += change.value?.length ?? 0;
    if (this.#bytes >= PIECE_BYTES) await this.#flush();
  }

  /** Writes the account (key count and checksum), with the original's position in the keeper's journal. */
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
