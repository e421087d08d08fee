import type { SequenceNumber } from "@destiny/core/kernel/ids";
import { invariant } from "@destiny/core/kernel/invariant";
import { NodeGarbage, type NodeRange } from "@destiny/core/state-tree/garbage";
import type { SavedNodes } from "@destiny/core/state-tree/node-store";
import { METADATA_KEYS, nodeKey, pageKey, parsePageKey, RANGES } from "./layout.ts";
import type { NodeTable } from "./node-table.ts";
import { PageVersions } from "./page-versions.ts";
import type { SealedDatabase } from "./sealed-database.ts";
import { type Change, type Unit, unitOf } from "./unit.ts";

/** Bytes of pages in one piece of a checkpoint: records that come meanwhile wait for one piece at most. */
const PIECE_BYTES = 524_288;

/** What identifies a checkpoint. */
interface CheckpointHeader {
  readonly seq: SequenceNumber;
  /** Of each D-instance, the last slot that the checkpoint covers. */
  readonly cut: readonly SequenceNumber[];
  /** Pages of the whole state: indices run from 0 to below it. */
  readonly pageCount: number;
  /** Of a state that is a tree: all its nodes have numbers below. */
  readonly nodesEnd?: number | undefined;
}

/** Where the nodes are noted that may be deleted later: no node has this number. */
const GARBAGE_KEY: Buffer = nodeKey(0);

/** A checkpoint to be saved: the pages that changed since the last one. */
export interface NewCheckpoint extends CheckpointHeader {
  /** Of the caller's own making. */
  readonly meta: Uint8Array;
  readonly pages: Iterable<{ readonly index: number; readonly bytes: Uint8Array }>;
  /** Of its tree, if the state is one: they were written before. */
  readonly nodes?: SavedNodes;
  /** Earlier checkpoints that stay readable beside it; none if absent. */
  readonly kept?: readonly SequenceNumber[];
  /** Whether nothing that is written later may be durable before it. */
  readonly first?: boolean;
}

/** A checkpoint that was saved. */
export interface Checkpoint extends StoredCheckpoint {
  readonly meta: Uint8Array;
  /** Those that are kept beside it, the oldest first. */
  readonly older: readonly StoredCheckpoint[];
}

/** A checkpoint whose pages are on the disk. */
export interface StoredCheckpoint extends CheckpointHeader {
  /**
   * A copy of a page; undefined when it was never saved.
   * @throws DamagedRecordError when it is not what was saved
   */
  page(index: number): Uint8Array | undefined;
  /** The checkpoint that saved this page as it is here. */
  version(index: number): SequenceNumber | undefined;
}

/** The checkpoints that a compaction keeps. */
export interface NeededCheckpoints {
  /** The records that describe them. */
  readonly records: readonly Change[];
  /** The keys of their pages. */
  readonly pages: readonly Buffer[];
  /** The numbers of their nodes, ascending. */
  readonly nodes: Float64Array;
}

/** The checkpoints of a store: the newest, and those that are kept beside it for as long as peers fetch them. */
export class Checkpoints {
  readonly #database: SealedDatabase;
  readonly #versions: PageVersions = new PageVersions();
  /** Pages of a checkpoint that was not saved to its end. */
  readonly #leftovers: Buffer[] = [];
  /** As they will be once all that was added is durable, the oldest first. */
  #headers: readonly CheckpointHeader[];
  readonly #nodes: NodeTable;
  readonly #garbage: NodeGarbage;

  /** @throws DamagedRecordError when they cannot be read */
  constructor(database: SealedDatabase, nodes: NodeTable) {
    this.#database = database;
    this.#nodes = nodes;
    this.#garbage = NodeGarbage.decode(database.read(GARBAGE_KEY) ?? new Uint8Array(0));
    this.#headers = database.readJson<readonly CheckpointHeader[]>(METADATA_KEYS.checkpoints) ?? [];
    this.newest(); // What cannot be read is to be known before anything is built on it.
    const newest = this.#headers.at(-1)?.seq ?? -1;
    const end = Math.max(1, ...this.#headers.map(({ nodesEnd = 1 }) => nodesEnd));
    nodes.startFrom(end, this.#garbage.loose);
    for (const key of database.keys(RANGES.pages.start, RANGES.pages.end)) {
      const page = parsePageKey(key);
      if (page === null) continue;
      if (page.seq > newest) this.#leftovers.push(key);
      else this.#versions.restore(page.index, page.seq);
    }
  }

  /** Removes what an earlier process left of a checkpoint that it did not save to its end; null if there is nothing. */
  takeLeftovers(): Unit | null {
    const keys = this.#leftovers.splice(0);
    return keys.length === 0 ? null : unitOf(keys.map((key) => ({ key, value: null })));
  }

  /**
   * All that saving a checkpoint changes, in pieces: the pages count for nothing until the last piece is there, which names them. Gives
   * null while the nodes of its tree are not all in the file, unless it is told not to wait: then it takes them along.
   */
  *save(checkpoint: NewCheckpoint, mayWait: () => boolean): Generator<Unit | null, Unit | null> {
    const { seq, nodes, kept = [] } = checkpoint;
    invariant(seq >= (this.#headers.at(-1)?.seq ?? 0), "checkpoints are saved in their order");
    if (nodes !== undefined) while (mayWait() && !this.#nodes.has(nodes.end)) yield null;
    const others = this.#headers.filter((header) => header.seq < seq && kept.includes(header.seq));
    const changes = yield* this.#change(checkpoint, others);
    if (nodes === undefined) return unitOf(changes);
    for (const operation of this.#nodes.missing(nodes.end)) changes.push({ ...operation, isNode: true });
    this.#garbage.add(seq, nodes, () => this.#nodes.numbers());
    changes.push({ key: GARBAGE_KEY, value: this.#garbage.encode(this.#nodes.doomed), isNode: true });
    yield unitOf(changes);
    // Once it is in the file. Else the next one does it, as after a crash.
    if (mayWait()) this.#nodes.remove(this.#garbage.take(others.map(rangeOf)));
    return null;
  }

  /** Gives large changes in pieces, and returns the last one. */
  *#change(checkpoint: NewCheckpoint, others: readonly CheckpointHeader[]): Generator<Unit, Change[]> {
    const { seq, cut, pageCount, meta, pages, nodes } = checkpoint;
    let changes: Change[] = [];
    let size = 0;
    for (const { index, bytes } of pages) {
      invariant(index < pageCount, "a saved page lies within the state");
      if (size > 0 && size + bytes.length > PIECE_BYTES) {
        yield unitOf(changes);
        changes = [];
        size = 0;
      }
      changes.push({ key: pageKey(index, seq), value: bytes, isNew: this.#versions.add(index, seq) });
      size += bytes.length;
    }
    this.#headers = [...others, { seq, cut, pageCount, nodesEnd: nodes?.end }];
    for (const key of this.#versions.prune(this.#headers)) changes.push({ key, value: null });
    changes.push({ key: METADATA_KEYS.checkpoints, value: Buffer.from(JSON.stringify(this.#headers)) });
    changes.push({ key: METADATA_KEYS.checkpointMeta, value: meta });
    return changes;
  }

  /** Forgets the checkpoints after a slot. Their pages and nodes count as leftovers when the store is opened again. */
  discardAfter(seq: SequenceNumber): Unit {
    this.#headers = this.#headers.filter((header) => header.seq <= seq);
    this.#garbage.rollBack(rangeOf(this.#headers.at(-1) ?? { seq: 0, cut: [], pageCount: 0 }));
    return unitOf([
      { key: METADATA_KEYS.checkpoints, value: Buffer.from(JSON.stringify(this.#headers)) },
      { key: GARBAGE_KEY, value: this.#garbage.encode(), isNode: true },
    ]);
  }

  /** The newest durable one, if there is one. */
  newest(): Checkpoint | undefined {
    const headers = this.#database.readJson<readonly CheckpointHeader[]>(METADATA_KEYS.checkpoints) ?? [];
    const header = headers.at(-1);
    const meta = this.#database.read(METADATA_KEYS.checkpointMeta);
    if (header === undefined || meta === undefined) return undefined;
    const older = headers.slice(0, -1).map((each) => this.#stored(each));
    return { ...this.#stored(header), meta, older };
  }

  /** A page of a checkpoint that is kept and durable; else undefined. */
  page(seq: SequenceNumber, index: number): Uint8Array | undefined {
    const header = this.#headers.find((kept) => kept.seq === seq);
    return header === undefined ? undefined : this.#read(header, index);
  }

  /**
   * What a compacted copy of the store needs: the newest checkpoint at or below the stable slot, and all later ones. This object must not
   * be used afterwards.
   */
  needed(stable: SequenceNumber): NeededCheckpoints {
    const first = this.#headers.findLastIndex(({ seq }) => seq <= stable);
    const headers = this.#headers.slice(Math.max(0, first));
    const unneeded = [...this.#leftovers, ...this.#versions.prune(headers)];
    const dropped = new Set(unneeded.map((key) => key.toString("hex")));
    const pages = [...this.#database.keys(RANGES.pages.start, RANGES.pages.end)];
    const free = new Set(this.#garbage.take(headers.slice(0, -1).map(rangeOf)));
    const end = Math.max(1, ...headers.map(({ nodesEnd = 1 }) => nodesEnd));
    return {
      records: [
        { key: METADATA_KEYS.checkpoints, value: Buffer.from(JSON.stringify(headers)), isNew: true },
        { key: GARBAGE_KEY, value: this.#garbage.encode(), isNode: true },
      ],
      pages: pages.filter((key) => !dropped.has(key.toString("hex"))),
      nodes: this.#nodes.numbers().filter((id) => id < end && !free.has(id)),
    };
  }

  #stored(header: CheckpointHeader): StoredCheckpoint {
    const version = (index: number): SequenceNumber | undefined => this.#versions.find(header, index);
    return { ...header, version, page: (index) => this.#read(header, index) };
  }

  #read(header: CheckpointHeader, index: number): Uint8Array | undefined {
    const version = this.#versions.find(header, index);
    return version === undefined ? undefined : this.#database.read(pageKey(index, version));
  }
}

function rangeOf({ seq, nodesEnd = 0 }: CheckpointHeader): NodeRange {
  return { seq, end: nodesEnd };
}
