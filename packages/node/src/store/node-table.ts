import { setImmediate } from "node:timers/promises";
import { present } from "@destiny/core/kernel/invariant";
import type { NodeStore } from "@destiny/core/state-tree/node-store";
import { nodeKey, nodeNumber, RANGES } from "./layout.ts";
import type { NewNode, NodeFile } from "./node-file.ts";
import { NodePlaces } from "./node-places.ts";
import type { Operation, SealedDatabase } from "./sealed-database.ts";
import { readNode, type StoredNode, shorten } from "./stored-nodes.ts";

/** Bytes of nodes that are written and synced at once: a group of log records waits for them at most. */
const PIECE_BYTES = 524_288;
/** The same for a fetched state, and while very much waits: each piece costs two syncs, whatever its size. */
const LARGE_PIECE_BYTES = 4_194_304;
/** So much is that: 48 MiB, three quarters of what may wait. */
const MUCH_BYTES = 50_331_648;
const PAUSE_MILLIS_MAX = 100;
/** Nodes deleted at once: some milliseconds' work. After many commands a checkpoint drops hundreds of thousands. */
const REMOVED_MAX = 2_048;
/** For so long nodes are compared with what the file has before the event loop turns: a command needs some twenty turns. */
const SLICE_MILLIS_MIN = 0.3;
const SLICE_MILLIS_MAX = 4;
/** Between the two: this part of what the rest of the last turn took, so that nodes do not pile up under load. */
const SLICE_SHARE = 0.25;
/** Bytes that may wait for the file before what is not urgent has to wait: 64 MiB. */
const WAITING_BYTES_MAX = 67_108_864;
/** Bytes that memory holds for a disk that is slower than our peers': 128 MiB. What comes beyond is written at once, however long that takes. */
const HELD_BYTES_MAX = 134_217_728;

export interface NodeTableOptions {
  readonly database: SealedDatabase;
  /** Has the nodes' bytes; the database says where each is. */
  readonly file: NodeFile;
  /** One transaction. Rejects if the disk fails. */
  readonly commit: (operations: readonly Operation[]) => Promise<void>;
  /** More is in the file. */
  readonly stored: () => void;
  readonly failed: (reason: unknown) => void;
  /** For tests. */
  readonly heldBytesMax?: number;
}

/**
 * The nodes of the state's tree: each is written once, and read one by one. What is not on the disk yet can be read as well. They go
 * there beside the log, which does not wait for them: only a checkpoint does.
 */
export class NodeTable implements NodeStore {
  readonly #options: NodeTableOptions;
  readonly #places: NodePlaces;
  /** Nodes that the database has itself: a checkpoint that could not wait took them along. */
  readonly #inDatabase = new Set<number>();
  /** Not on the disk, ascending. */
  readonly #waiting: Map<number, Uint8Array> = new Map();
  /** Pages that have much in common with some of them. */
  readonly #formers = new Map<number, number>();
  #heldBytes = 0;
  /** Those of them that are being written have numbers up to this one. */
  #underWay = 0;
  /** Where in the file those are that memory could not hold any more. They are not synced. */
  readonly #written: Map<number, number> = new Map();
  #writtenBytes = 0;
  #doomed: number[] = [];
  /** Nodes below have to go to the disk, however few they are. */
  #wanted = 0;
  /** Nodes below go there without pauses. */
  #hurried = 0;
  #end = 1;
  #left: readonly number[] = [];
  #committing: Promise<void> | null = null;
  #hasFailed = false;
  #isClosing = false;
  /** Until when the disk is left to others. */
  #pause: NodeJS.Timeout | null = null;

  /** @throws DamagedRecordError when it cannot be read where the nodes are */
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

  get left(): readonly number[] {
    return this.#left;
  }

  get isBehind(): boolean {
    return this.waitingBytes > WAITING_BYTES_MAX;
  }

  /** Bytes that the nodes' file takes up. */
  get fileBytes(): number {
    return this.#options.file.bytes;
  }

  /** Bytes that are not on the disk. */
  get waitingBytes(): number {
    return this.#heldBytes + this.#writtenBytes;
  }

  /** Bytes of these that memory holds. */
  get heldBytes(): number {
    return this.#heldBytes;
  }

  /** @throws DamagedRecordError when it is not what was written */
  read(id: number): Uint8Array | undefined {
    const waiting = this.#waiting.get(id);
    if (waiting !== undefined) return waiting;
    const { database, file } = this.#options;
    const place = this.#written.get(id) ?? this.#places.get(id);
    if (place !== undefined) return readNode(file, { id, place, base: this.#places.baseOf(id) });
    const bytes = this.#inDatabase.has(id) ? database.read(nodeKey(id)) : undefined;
    // Not a Buffer, which is slower to read.
    return bytes === undefined ? undefined : new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  prefetch(ids: readonly number[]): void {
    this.#options.file.prefetch(this.#places.usedBy(ids));
  }

  write(id: number, bytes: Uint8Array, former = 0): void {
    this.#waiting.set(id, bytes);
    if (former > 0) this.#formers.set(id, former);
    this.#heldBytes += bytes.length;
    this.#end = Math.max(this.#end, id + 1);
    this.#go();
    const { heldBytesMax = HELD_BYTES_MAX } = this.#options;
    if (this.#heldBytes > heldBytesMax && !this.#hasFailed) this.#writeNow();
  }

  hurry(): void {
    this.#hurried = this.#end;
  }

  /** Whether the disk has all nodes below a number. If not, they go there now. */
  has(end: number): boolean {
    if (this.#first >= end) return true;
    this.#wanted = Math.max(this.#wanted, end);
    this.#resume();
    return false;
  }

  /** For a checkpoint that cannot wait: all nodes below a number that are not on the disk, and that none before it took along. */
  *missing(end: number): Generator<Operation> {
    for (const id of [...this.#written.keys(), ...this.#waiting.keys()]) {
      if (id >= end || this.#inDatabase.has(id)) continue;
      const value = present(this.read(id), "a node that waits");
      this.#inDatabase.add(id);
      yield { key: nodeKey(id), value };
    }
  }

  /** Nodes that are to be deleted, and may still be there. */
  get doomed(): readonly number[] {
    return this.#doomed;
  }

  /** Deletes nodes, some time. */
  remove(ids: readonly number[]): void {
    this.#doomed = this.#doomed.concat(ids);
    this.#go();
  }

  /** Numbers of all nodes from one on, ascending. */
  numbers(from = 1): Float64Array {
    const found = this.#places.numbers(from);
    for (const ids of [this.#inDatabase, this.#written.keys(), this.#waiting.keys()])
      for (const id of ids) if (id >= from) found.push(id);
    // One that is being written may be in two places.
    return Float64Array.from(found)
      .sort()
      .filter((id, at, all) => id !== all[at - 1]);
  }

  /** First of all: no checkpoint has nodes from this number on, nor those that are loose. */
  startFrom(end: number, loose: readonly number[]): void {
    const isThere = (id: number): boolean => this.#places.get(id) !== undefined || this.#inDatabase.has(id);
    this.#left = [...loose.filter((id) => id < end && isThere(id)), ...this.numbers(end)];
    this.#end = Math.max(end, this.#places.end, (this.#left.at(-1) ?? 0) + 1);
  }

  /**
   * Waits until all nodes are on the disk, or for what is being written if that has failed. What was to be deleted is so after the next
   * start.
   */
  async close(hasFailed: boolean): Promise<void> {
    this.#hasFailed ||= hasFailed;
    this.#doomed = [];
    this.#wanted = this.#end;
    this.#isClosing = true;
    this.#resume();
    while (this.#committing !== null) await this.#committing;
    this.#hasFailed = true;
    this.#options.file.close();
  }

  /** The lowest number of a node that is not on the disk. */
  get #first(): number {
    const [written = Number.POSITIVE_INFINITY] = this.#written.keys();
    const [waiting = Number.POSITIVE_INFINITY] = this.#waiting.keys();
    return Math.min(written, waiting);
  }

  /** Whether nodes go first, in large pieces and without pauses. */
  get #isPressed(): boolean {
    return this.waitingBytes > MUCH_BYTES || this.#first < this.#hurried;
  }

  /** Others do not wait for our disk: it is the commands here that do, as with every write that the system has no room for. */
  #writeNow(): void {
    const nodes = this.#nextPiece(this.#underWay + 1);
    let places: readonly number[];
    try {
      places = this.#options.file.writeNow(nodes);
    } catch (error) {
      this.#hasFailed = true;
      return this.#options.failed(error);
    }
    for (const [at, { id, bytes }] of nodes.entries()) {
      this.#written.set(id, places[at] as number);
      this.#writtenBytes += bytes.length;
    }
    this.#release(nodes);
  }

  #go(): void {
    if (this.#committing !== null || this.#pause !== null || this.#hasFailed) return;
    const mustStore = this.#first < this.#wanted || this.waitingBytes >= PIECE_BYTES;
    if (!mustStore && this.#doomed.length === 0) return;
    const start = performance.now();
    this.#committing = this.#store(mustStore ? this.#nextPiece() : []).then(
      () => {
        this.#committing = null;
        this.#options.stored();
        this.#rest(performance.now() - start);
      },
      (reason: unknown) => {
        this.#committing = null;
        this.#hasFailed = true;
        this.#options.failed(reason);
      },
    );
  }

  #nextPiece(from = 0): readonly NewNode[] {
    const nodes: NewNode[] = [];
    const bytesMax = this.#isPressed ? LARGE_PIECE_BYTES : PIECE_BYTES;
    let bytes = 0;
    for (const [id, value] of this.#waiting) {
      if (id < from) continue;
      if (bytes >= bytesMax) break;
      nodes.push({ id, bytes: value });
      bytes += value.length;
    }
    return nodes;
  }

  /** First the nodes, and then where they are, together with what is not needed any more: its room is free only after that. */
  async #store(nodes: readonly NewNode[]): Promise<void> {
    const { file, commit } = this.#options;
    this.#underWay = nodes.at(-1)?.id ?? 0;
    const [written, writtenBytes] = [[...this.#written], this.#writtenBytes];
    const stored = await this.#shortenAll(nodes);
    const places = nodes.length + written.length === 0 ? [] : await file.write(stored);
    const isWaiting = (id: number): boolean => this.#waiting.has(id) || this.#written.has(id);
    const next = this.#doomed.slice(0, REMOVED_MAX);
    const kept = next.filter(isWaiting);
    const removed = [...new Set(next.filter((id) => !isWaiting(id)))];
    // They are waiting themselves, and go first.
    if (nodes.length + written.length + removed.length === 0) this.#wanted = this.#end;
    const free = this.#places.usedBy(removed);
    const added = [
      ...written.map(([id, place]) => ({ id, place })),
      ...stored.map(({ id, base }, at) => ({ id, place: places[at] as number, base })),
    ];
    const operations = [...this.#places.change({ added, removed })];
    for (const id of removed)
      if (this.#inDatabase.delete(id)) operations.push({ key: nodeKey(id), value: null });
    await commit(operations);
    this.#doomed.splice(0, next.length, ...(this.#isClosing ? [] : kept));
    for (const place of free) file.release(place);
    for (const [id] of written) this.#written.delete(id);
    this.#writtenBytes -= writtenBytes;
    this.#release(nodes);
    this.#underWay = 0;
  }

  /** A few at a time: commands are executed meanwhile. */
  async #shortenAll(nodes: readonly NewNode[]): Promise<readonly StoredNode[]> {
    const stored: StoredNode[] = [];
    let end = performance.now() + SLICE_MILLIS_MIN;
    for (const node of nodes) {
      if (this.#formers.has(node.id) && performance.now() > end) end = await nextSlice();
      stored.push(this.#shorten(node));
    }
    return stored;
  }

  /** As a difference to a page that is whole in the file, if that is much shorter. That page's place is in use for as long as this one's. */
  #shorten(node: NewNode): StoredNode {
    let former = this.#formers.get(node.id);
    while (former !== undefined && this.#waiting.has(former)) former = this.#formers.get(former);
    const place = former === undefined ? undefined : this.#places.get(former);
    if (former === undefined || place === undefined) return node;
    const { file } = this.#options;
    const stored = shorten(file, node, { id: former, place, base: this.#places.baseOf(former) });
    if (stored.base !== undefined) file.occupy(stored.base);
    return stored;
  }

  /** Memory need not hold these any more. */
  #release(nodes: readonly NewNode[]): void {
    for (const { id, bytes } of nodes) {
      this.#waiting.delete(id);
      this.#formers.delete(id);
      this.#heldBytes -= bytes.length;
    }
  }

  /** Records that others wait for are synced by the same disk: it is theirs for as long as it was ours, unless nodes go first. */
  #rest(millis: number): void {
    if (this.#isClosing || this.#isPressed) return this.#go();
    this.#pause = setTimeout(() => this.#resume(), Math.min(millis, PAUSE_MILLIS_MAX)).unref();
  }

  #resume(): void {
    if (this.#pause !== null) clearTimeout(this.#pause);
    this.#pause = null;
    this.#go();
  }
}

/** The nodes of a store that no replica has open, to be read only. */
export function readOnlyNodes(database: SealedDatabase, file: NodeFile): NodeTable {
  const nothing = (): void => undefined;
  return new NodeTable({ database, file, commit: async () => undefined, stored: nothing, failed: nothing });
}

/** Lets the event loop turn. Gives the time at which it has to turn again. */
async function nextSlice(): Promise<number> {
  const before = performance.now();
  await setImmediate();
  const now = performance.now();
  return now + Math.min(SLICE_MILLIS_MAX, Math.max(SLICE_MILLIS_MIN, SLICE_SHARE * (now - before)));
}
