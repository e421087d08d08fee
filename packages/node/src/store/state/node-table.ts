import type { Digest } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import type { NodeStore } from "@destiny/core/state-tree/node-store";
import { hashParts } from "@destiny/crypto/hash/hash-parts";
import { IN_PLACE, type JobThreads } from "@destiny/system/threads/job-threads";
import type { ChecksummedDatabase, Operation } from "../file/checksummed-database.ts";
import type { DiskWatch } from "../file/disk-health.ts";
import { discardMemory } from "../file/file-pages.ts";
import { nodeKey, nodeNumber, RANGES } from "../file/layout.ts";
import { appendNode, type NodeBuffer } from "./node-buffer.ts";
import type { NodeFile } from "./node-file.ts";
import { NodePlaces } from "./node-places.ts";
import { type PlacedNode, readNode } from "./stored-nodes.ts";
import { PIECE_BYTES, WritePace } from "./write-pace.ts";

/** Large pieces are used above this part of `waitingBytesMax`. */
const LARGE_BACKLOG_FRACTION = 0.75;
/** The store counts as busy above this part. */
const BUSY_FRACTION = 0.25;
const PAUSE_MILLIS_MAX = 100;
/** Backlog above which `isBehind` tells callers to defer work that is not urgent: 64 MiB. */
export const WAITING_BYTES_MAX = 67_108_864;
/** Maximum backlog held in memory: 128 MiB. Beyond it, `write` blocks while it writes a piece to the file. */
const HELD_BYTES_MAX = 134_217_728;

export interface NodeTableOptions {
  readonly database: ChecksummedDatabase;
  /** Holds the nodes' bytes; the database holds their places. */
  readonly file: NodeFile;
  /** One transaction. Rejects if the disk fails. */
  readonly commit: (operations: readonly Operation[]) => Promise<void>;
  /** Called after each piece of nodes has become durable. */
  readonly stored: () => void;
  readonly failed: (reason: unknown) => void;
  readonly threads?: JobThreads | undefined;
  readonly health?: DiskWatch;
  readonly cacheBytesMax?: number | undefined;
  /** Replaces `HELD_BYTES_MAX`. Only tests set this. */
  readonly heldBytesMax?: number;
}

/**
 * Stores the nodes of the state's tree. Each node is written once and is readable immediately. `write`
 * copies the node into a buffer. In the background, `#store` takes some buffers as a piece, has the
 * `NodeFile` write and sync them, and then commits the nodes' places
 * (`NodePlaces`) to the database. Checkpoints wait for nodes to become durable; log records do not.
 */
export class NodeTable implements NodeStore {
  readonly hasChecksums: boolean = true;
  waitingBytesMax: number = WAITING_BYTES_MAX;
  readonly #options: NodeTableOptions;
  readonly #places: NodePlaces;
  readonly #pace = new WritePace();
  /** Nodes stored in the database itself, by an urgent checkpoint that could not wait for the file. */
  readonly #inDatabase = new Set<number>();
  /** The buffers of the piece that is being written, and the later ones. Their nodes are not durable yet. */
  #piece: readonly NodeBuffer[] = [];
  readonly #queue: NodeBuffer[] = [];
  #heldBytes = 0;
  /**
   * Places of the nodes that were written early because the buffer was full. These nodes are not synced yet.
   */
  readonly #unsyncedPlaces: Map<number, number> = new Map();
  #unsyncedBytes = 0;
  #idsToDelete: number[] = [];
  /** Nodes below this number must be written even if they do not fill a piece. */
  #writeBelow = 0;
  /** Nodes below this number are written without pauses. */
  #hurryBelow = 0;
  #end = 1;
  #unreferencedIds: readonly number[] = [];
  #pendingCommit: Promise<void> | null = null;
  #hasFailed = false;
  #isClosing = false;
  /** Timer of the pause between pieces, which leaves the disk to the log. */
  #pause: NodeJS.Timeout | null = null;

  /** @throws DamagedRecordError when the index of places cannot be read */
  constructor(options: NodeTableOptions) {
    this.#options = options;
    const { database, file } = options;
    this.#places = new NodePlaces(database);
    this.#places.visit((place) => file.occupy(place));
    for (const key of database.keys(nodeKey(1), RANGES.nodes.end)) this.#inDatabase.add(nodeNumber(key));
  }

  get end(): number {
    return this.#end;
  }

  /** The numbers of the nodes that were written before this process started and belong to no checkpoint. */
  get left(): readonly number[] {
    return this.#unreferencedIds;
  }

  get cacheBytesMax(): number | undefined {
    return this.#options.cacheBytesMax;
  }

  get isWaitingForDisk(): boolean {
    return this.#options.file.waits.areFrequent;
  }

  get isBehind(): boolean {
    return this.waitingBytes > this.waitingBytesMax;
  }

  /** Less than a piece waits for further nodes, so hashing that yields to it would never end. */
  get isBusy(): boolean {
    return this.waitingBytes > Math.max(PIECE_BYTES, BUSY_FRACTION * this.waitingBytesMax);
  }

  /** Bytes that the nodes' file takes up. */
  get fileBytes(): number {
    return this.#options.file.bytes;
  }

  /** Bytes of nodes that are not yet durable. */
  get waitingBytes(): number {
    return this.#heldBytes + this.#unsyncedBytes;
  }

  /** The part of {@link waitingBytes} that is buffered in memory. */
  get heldBytes(): number {
    return this.#heldBytes;
  }

  /** @throws DamagedRecordError when the node's checksum does not match */
  read(id: number, isBrief = false): Uint8Array | undefined {
    const buffer = this.#bufferOf(id);
    if (buffer !== undefined) return buffer.read(id);
    const { database, file } = this.#options;
    const place = this.#unsyncedPlaces.get(id) ?? this.#places.get(id);
    if (place !== undefined) return readNode(file, { id, place, base: this.#places.baseOf(id) }, isBrief);
    const bytes = this.#inDatabase.has(id) ? database.read(nodeKey(id)) : undefined;
    // A plain Uint8Array is faster to read than a Buffer.
    return bytes === undefined ? undefined : new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  hashPages(pages: readonly Uint8Array[], done: (digests: readonly Digest[]) => void): void {
    const digests = hashParts(this.#options.threads ?? IN_PLACE, pages);
    if (digests instanceof Promise)
      digests.then(done, (reason) => this.#hasFailed || this.#options.failed(reason));
    else done(digests);
  }

  prefetch(ids: readonly number[]): void {
    this.#options.file.prefetch(this.#places.usedBy(ids));
  }

  discardMemory(bytes: Uint8Array): void {
    discardMemory(bytes);
  }

  reportDamage(error: Error): void {
    this.#options.health?.reportDamage(this.#options.file.path, error);
  }

  write(id: number, bytes: Uint8Array): void {
    appendNode(this.#queue, id, bytes);
    this.#heldBytes += bytes.length;
    this.#end = Math.max(this.#end, id + 1);
    this.#startWriting();
    const { heldBytesMax = HELD_BYTES_MAX } = this.#options;
    if (this.#heldBytes > heldBytesMax && !this.#hasFailed) this.#writeNow();
  }

  /** Has all nodes that are buffered at present written without pauses. */
  hurry(): void {
    this.#hurryBelow = this.#end;
  }

  /** Whether all nodes below `end` are durable. If not, starts writing them now. */
  has(end: number): boolean {
    if (this.#firstUndurableId >= end) return true;
    this.#writeBelow = Math.max(this.#writeBelow, end);
    this.#resume();
    return false;
  }

  /**
   * For an urgent checkpoint: yields database writes for the nodes below `end` that are not yet durable and
   * that no earlier checkpoint has put into the database.
   */
  *missing(end: number): Generator<Operation> {
    for (const id of [...this.#unsyncedPlaces.keys(), ...this.#bufferedIds]) {
      if (id >= end || this.#inDatabase.has(id)) continue;
      const value = present(this.read(id), "a node that waits");
      this.#inDatabase.add(id);
      yield { key: nodeKey(id), value };
    }
  }

  /** Nodes that are scheduled for deletion and may still exist. */
  get doomed(): readonly number[] {
    return this.#idsToDelete;
  }

  /** Schedules nodes for deletion in the background. */
  remove(ids: readonly number[]): void {
    // Nodes with near numbers share a group of places and often a block, so their blocks become free in runs.
    for (const id of Float64Array.from(ids).sort()) this.#idsToDelete.push(id);
    this.#startWriting();
  }

  /** The numbers of all nodes that are at least `from`, ascending. */
  numbers(from = 1): Float64Array {
    const found = this.#places.numbers(from);
    for (const ids of [this.#inDatabase, this.#unsyncedPlaces.keys(), this.#bufferedIds])
      for (const id of ids) if (id >= from) found.push(id);
    // Remove duplicates: a node that is being written can be in two of these collections.
    return Float64Array.from(found)
      .sort()
      .filter((id, at, all) => id !== all[at - 1]);
  }

  /**
   * Called on opening, and before a new tree uses the table. No checkpoint refers to nodes from `end` on or
   * to the `loose` nodes; such nodes are reported by {@link left}. New nodes are numbered above all existing
   * ones.
   */
  startFrom(end: number, loose: readonly number[]): void {
    const isThere = (id: number): boolean =>
      this.#places.get(id) !== undefined || this.#inDatabase.has(id) || this.#isWaiting(id);
    this.#unreferencedIds = [...loose.filter((id) => id < end && isThere(id)), ...this.numbers(end)];
    this.#end = Math.max(this.#end, end, this.#places.end, (this.#unreferencedIds.at(-1) ?? 0) + 1);
  }

  /**
   * Waits until all nodes are durable, or after a failure only for the pending write, and closes the file.
   * Pending deletions are left to the next start.
   */
  async close(hasFailed: boolean): Promise<void> {
    this.#hasFailed ||= hasFailed;
    this.#idsToDelete = [];
    this.#writeBelow = this.#end;
    this.#isClosing = true;
    this.#resume();
    while (this.#pendingCommit !== null) await this.#pendingCommit;
    this.#hasFailed = true;
    this.#options.file.close();
  }

  /** The lowest number of a node that is not on the disk. */
  get #firstUndurableId(): number {
    const [written = Number.POSITIVE_INFINITY] = this.#unsyncedPlaces.keys();
    return Math.min(written, this.#firstBufferedId);
  }

  get #firstBufferedId(): number {
    return (this.#piece[0] ?? this.#queue[0])?.ids[0] ?? Number.POSITIVE_INFINITY;
  }

  get #bufferedIds(): number[] {
    return [...this.#piece, ...this.#queue].flatMap(({ ids }) => ids);
  }

  #bufferOf(id: number): NodeBuffer | undefined {
    if (id < this.#firstBufferedId) return undefined;
    const hasNode = (buffer: NodeBuffer): boolean => buffer.has(id);
    return this.#piece.find(hasNode) ?? this.#queue.find(hasNode);
  }

  #isWaiting(id: number): boolean {
    return this.#unsyncedPlaces.has(id) || this.#bufferOf(id) !== undefined;
  }

  /** Whether nodes have priority over the log, and are written in large pieces without pauses. */
  get #hasPriority(): boolean {
    return (
      this.waitingBytes > LARGE_BACKLOG_FRACTION * this.waitingBytesMax ||
      this.#firstUndurableId < this.#hurryBelow
    );
  }

  /**
   * Writes a buffer synchronously to free memory. Peers do not slow down for our disk, so blocking local
   * execution is the only backpressure.
   */
  #writeNow(): void {
    const [buffer] = this.#queue;
    if (buffer === undefined) return;
    let placed: PlacedNode[];
    try {
      placed = this.#options.file.writeNow(buffer);
    } catch (error) {
      this.#hasFailed = true;
      return this.#options.failed(error);
    }
    for (const { id, place } of placed) this.#unsyncedPlaces.set(id, place);
    this.#unsyncedBytes += buffer.bytes;
    this.#release(this.#queue.splice(0, 1));
  }

  #startWriting(): void {
    if (this.#pendingCommit !== null || this.#pause !== null || this.#hasFailed) return;
    const mustStore = this.#firstUndurableId < this.#writeBelow || this.waitingBytes >= PIECE_BYTES;
    if (!mustStore && this.#idsToDelete.length === 0) return;
    const start = performance.now();
    this.#pendingCommit = this.#store(mustStore ? this.#nextPiece() : []).then(
      () => {
        this.#pendingCommit = null;
        this.#options.stored();
        this.#pauseAfterPiece(performance.now() - start);
      },
      (reason: unknown) => {
        this.#pendingCommit = null;
        this.#hasFailed = true;
        this.#options.failed(reason);
      },
    );
  }

  #nextPiece(): readonly NodeBuffer[] {
    return this.#queue.splice(0, Math.ceil(this.#pace.pieceBytes(this.#hasPriority) / PIECE_BYTES));
  }

  /**
   * Writes and syncs a piece of nodes, then commits their places together with some pending deletions. The
   * space of deleted nodes is released only after that commit.
   */
  async #store(piece: readonly NodeBuffer[]): Promise<void> {
    const { file, commit, threads, health } = this.#options;
    this.#piece = piece;
    const written = [...this.#unsyncedPlaces].map(([id, place]) => ({ id, place }));
    const writtenBytes = this.#unsyncedBytes;
    const isEmpty = piece.length + written.length === 0;
    // A step of the replica may be running, which no job in place should prolong.
    await Promise.resolve();
    const writing = isEmpty ? [] : file.write(piece, { threads, health });
    this.#pace.onPieceBegun();
    const added = [...written, ...(await writing)];

    const next = this.#idsToDelete.slice(0, this.#pace.deletions);
    const kept = next.filter((id) => this.#isWaiting(id));
    const removed = [...new Set(next.filter((id) => !this.#isWaiting(id)))];
    // No progress was possible: the nodes to delete are still buffered, so they must be written first.
    if (isEmpty && removed.length === 0) this.#writeBelow = this.#end;
    const free = this.#places.usedBy(removed);
    const operations = [...this.#places.change({ added, removed })];
    for (const id of removed)
      if (this.#inDatabase.delete(id)) operations.push({ key: nodeKey(id), value: null });
    await commit(operations);
    this.#pace.onPieceStored();
    this.#idsToDelete.splice(0, next.length, ...(this.#isClosing ? [] : kept));
    for (const place of free) file.release(place);
    for (const { id } of written) this.#unsyncedPlaces.delete(id);
    this.#unsyncedBytes -= writtenBytes;
    this.#release(piece);
    this.#piece = [];
  }

  #release(buffers: readonly NodeBuffer[]): void {
    for (const buffer of buffers) {
      this.#heldBytes -= buffer.bytes;
      buffer.release();
    }
  }

  /**
   * Pauses for as long as the last piece took (up to a limit), so that the log's syncs get their part of the
   * disk. There is no pause while closing or while nodes have priority.
   */
  #pauseAfterPiece(millis: number): void {
    if (this.#isClosing || this.#hasPriority) return this.#startWriting();
    this.#pause = setTimeout(() => this.#resume(), Math.min(millis, PAUSE_MILLIS_MAX)).unref();
  }

  #resume(): void {
    if (this.#pause !== null) clearTimeout(this.#pause);
    this.#pause = null;
    this.#startWriting();
  }
}

/** The nodes of a store that no replica has open, to be read only. */
export function readOnlyNodes(database: ChecksummedDatabase, file: NodeFile): NodeTable {
  const nothing = (): void => undefined;
  return new NodeTable({ database, file, commit: async () => undefined, stored: nothing, failed: nothing });
}
