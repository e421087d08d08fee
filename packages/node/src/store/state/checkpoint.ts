import type { SequenceNumber } from "@destiny/core/kernel/ids";
import { invariant } from "@destiny/core/kernel/invariant";
import { NodeGarbage, type NodeRange } from "@destiny/core/state-tree/garbage";
import type { SavedNodes } from "@destiny/core/state-tree/node-store";
import { toHex } from "@destiny/core/wire/hex";
import type { ChecksummedDatabase } from "../file/checksummed-database.ts";
import { METADATA_KEYS, nodeKey, pageKey, parsePageKey, RANGES } from "../file/layout.ts";
import { type Change, type Unit, unitOf } from "../file/unit.ts";
import type { NodeTable } from "./node-table.ts";
import { PageVersions } from "./page-versions.ts";

/** What identifies a checkpoint. */
interface CheckpointHeader {
  readonly seq: SequenceNumber;
  /** For each D-instance, the last slot that the checkpoint covers. */
  readonly cut: readonly SequenceNumber[];
  /** Number of pages in the whole state. */
  readonly pageCount: number;
  /** If the state is a tree: the exclusive upper bound of its node numbers. */
  readonly nodesEnd?: number | undefined;
}

/**
 * A header as it is stored. Slots restart in each epoch, but pages and dropped nodes are filed under numbers
 * that keep growing, so that a new epoch need not rewrite them. Here `seq` is such a number, and the
 * checkpoint's slot is `seq` − `offset`.
 */
interface StoredHeader extends CheckpointHeader {
  /**
   * The stored number that corresponds to slot 0 of this epoch. The same in all headers, and absent in epoch
   * 0.
   */
  readonly offset?: number | undefined;
}

/** Key of the record that lists nodes to be deleted later. No real node has number 0. */
const GARBAGE_KEY: Buffer = nodeKey(0);

/** A checkpoint to be saved: the pages that changed since the last one. */
export interface NewCheckpoint extends CheckpointHeader {
  /** Opaque bytes that the caller stores with the checkpoint. */
  readonly meta: Uint8Array;
  readonly pages: Iterable<{ readonly index: number; readonly bytes: Uint8Array }>;
  /** Describes the nodes of the checkpoint's tree, if the state is a tree. The nodes were written earlier. */
  readonly nodes?: SavedNodes;
  /** The slots of earlier checkpoints that must stay readable beside the new one; none if absent. */
  readonly kept?: readonly SequenceNumber[];
  /** Whether the checkpoint must become durable before any later write. */
  readonly first?: boolean;
}

/** A checkpoint that was saved. */
export interface Checkpoint extends StoredCheckpoint {
  readonly meta: Uint8Array;
  /** The earlier checkpoints that are still kept, oldest first. */
  readonly older: readonly StoredCheckpoint[];
}

/** A checkpoint whose pages are on the disk. */
export interface StoredCheckpoint extends CheckpointHeader {
  /**
   * Returns a copy of a page; undefined if the page was never saved.
   * @throws DamagedRecordError when the page's checksum does not match
   */
  page(index: number): Uint8Array | undefined;
  /** A number that is equal for two checkpoints if they share this version of the page. */
  version(index: number): SequenceNumber | undefined;
}

/** The checkpoints that a compaction keeps. */
export interface NeededCheckpoints {
  /** The database records that describe these checkpoints. */
  readonly records: readonly Change[];
  /** The keys of these checkpoints' pages. */
  readonly pages: readonly Buffer[];
  /** The numbers of these checkpoints' tree nodes, ascending. */
  readonly nodes: Float64Array;
}

/** The checkpoints of a store: the newest one, and earlier ones that are kept while peers fetch them. */
export class Checkpoints {
  readonly #database: ChecksummedDatabase;
  readonly #versions: PageVersions = new PageVersions();
  /** Keys of the pages of checkpoints that a roll-back has discarded. */
  readonly #leftovers: Buffer[] = [];
  /** The checkpoint headers, oldest first, including changes that are not durable yet. */
  #headers: readonly StoredHeader[];
  readonly #nodes: NodeTable;
  readonly #garbage: NodeGarbage;
  readonly #pins = new Set<{ readonly slot: SequenceNumber }>();

  /** @throws DamagedRecordError when the checkpoint records cannot be read */
  constructor(database: ChecksummedDatabase, nodes: NodeTable) {
    this.#database = database;
    this.#nodes = nodes;
    this.#garbage = NodeGarbage.decode(database.read(GARBAGE_KEY) ?? new Uint8Array(0));
    this.#headers = database.readJson<readonly StoredHeader[]>(METADATA_KEYS.checkpoints) ?? [];
    // Read the newest checkpoint now, so that damage is detected before the store is used.
    this.newest();
    const newest = this.#headers.at(-1)?.seq ?? -1;
    this.listLeftNodes();
    for (const key of database.keys(RANGES.pages.start, RANGES.pages.end)) {
      const page = parsePageKey(key);
      if (page === null) continue;
      if (page.seq > newest) this.#leftovers.push(key);
      else this.#versions.restore(page.index, page.seq);
    }
  }

  /** Tells the node table which stored nodes belong to no checkpoint, so that they can be deleted. */
  listLeftNodes(): void {
    const end = Math.max(1, ...this.#headers.map(({ nodesEnd = 1 }) => nodesEnd));
    this.#nodes.startFrom(end, this.#garbage.loose);
  }

  /**
   * Begins a new epoch: makes the newest checkpoint that of slot 0, and drops the others. Returns the
   * changes, and the nodes that may be deleted once the changes are stored.
   */
  relabel(): { readonly changes: readonly Change[]; readonly free: readonly number[] } {
    this.#headers = this.#headers.slice(-1).map((header) => ({ ...header, cut: [], offset: header.seq }));
    const free = this.#garbage.take([]);
    const changes: Change[] = [
      ...this.#versions.prune(this.#headers).map((key) => ({ key, value: null })),
      { key: METADATA_KEYS.checkpoints, value: Buffer.from(JSON.stringify(this.#headers)) },
      { key: GARBAGE_KEY, value: this.#garbage.encode(this.#nodes.doomed.concat(free)), isNode: true },
    ];
    return { changes, free };
  }

  /**
   * Keeps the checkpoint of this slot when later checkpoints are saved, until the returned function is
   * called.
   */
  pin(slot: SequenceNumber): () => void {
    const pin = { slot };
    this.#pins.add(pin);
    return () => void this.#pins.delete(pin);
  }

  /** Returns a unit that deletes the pages of discarded checkpoints; null if there are no such pages. */
  takeLeftovers(): Unit | null {
    const keys = this.#leftovers.splice(0);
    return keys.length === 0 ? null : unitOf(keys.map((key) => ({ key, value: null })));
  }

  /**
   * Yields the unit that saves a checkpoint. While nodes of the checkpoint's tree are not yet durable, yields null if `mayWait()`; otherwise
   * the missing nodes are written to the database in that unit.
   */
  *save(checkpoint: NewCheckpoint, mayWait: () => boolean): Generator<Unit | null, Unit | null> {
    const { nodes } = checkpoint;
    const offset = this.#headers.at(-1)?.offset;
    const seq = checkpoint.seq + (offset ?? 0);
    invariant(seq >= (this.#headers.at(-1)?.seq ?? 0), "checkpoints are saved in their order");
    if (nodes !== undefined) while (mayWait() && !this.#nodes.has(nodes.end)) yield null;
    const kept = [...(checkpoint.kept ?? []), ...[...this.#pins].map(({ slot }) => slot)];
    const others = this.#headers.filter((header) => header.seq < seq && kept.includes(slotOf(header)));
    const changes = this.#change({ ...checkpoint, seq, offset }, others);
    if (nodes === undefined) return unitOf(changes);
    for (const operation of this.#nodes.missing(nodes.end)) changes.push({ ...operation, isNode: true });
    this.#garbage.add(seq, nodes, () => this.#nodes.numbers());
    changes.push({ key: GARBAGE_KEY, value: this.#garbage.encode(this.#nodes.doomed), isNode: true });
    yield unitOf(changes);
    // Unless urgent, this runs after the unit is stored, so dropped nodes can be deleted. Otherwise the
    // next checkpoint deletes them, as after a crash.
    if (mayWait()) this.#nodes.remove(this.#garbage.take(others.map(nodeRangeOf)));
    return null;
  }

  /** The changes that store a checkpoint's pages and header. */
  #change(checkpoint: NewCheckpoint & StoredHeader, others: readonly StoredHeader[]): Change[] {
    const { seq, offset, cut, pageCount, meta, pages, nodes } = checkpoint;
    const changes: Change[] = [];
    for (const { index, bytes } of pages) {
      invariant(index < pageCount, "a saved page lies within the state");
      changes.push({ key: pageKey(index, seq), value: bytes, isNew: this.#versions.add(index, seq) });
    }
    this.#headers = [...others, { seq, cut, pageCount, nodesEnd: nodes?.end, offset }];
    for (const key of this.#versions.prune(this.#headers)) changes.push({ key, value: null });
    changes.push({ key: METADATA_KEYS.checkpoints, value: Buffer.from(JSON.stringify(this.#headers)) });
    changes.push({ key: METADATA_KEYS.checkpointMeta, value: meta });
    return changes;
  }

  /**
   * Forgets the checkpoints after a slot. Their pages and nodes count as leftovers when the store is opened
   * again.
   */
  discardAfter(seq: SequenceNumber): Unit {
    this.#headers = this.#headers.filter((header) => slotOf(header) <= seq);
    this.#garbage.rollBack(nodeRangeOf(this.#headers.at(-1) ?? { seq: 0, cut: [], pageCount: 0 }));
    return unitOf([
      { key: METADATA_KEYS.checkpoints, value: Buffer.from(JSON.stringify(this.#headers)) },
      { key: GARBAGE_KEY, value: this.#garbage.encode(), isNode: true },
    ]);
  }

  /** The newest durable checkpoint, if there is one. */
  newest(): Checkpoint | undefined {
    const headers = this.#database.readJson<readonly StoredHeader[]>(METADATA_KEYS.checkpoints) ?? [];
    const header = headers.at(-1);
    const meta = this.#database.read(METADATA_KEYS.checkpointMeta);
    if (header === undefined || meta === undefined) return undefined;
    const older = headers.slice(0, -1).map((each) => this.#toStoredCheckpoint(each));
    return { ...this.#toStoredCheckpoint(header), meta, older };
  }

  /** A page of the checkpoint of slot `seq`; undefined unless that checkpoint is kept and durable. */
  page(seq: SequenceNumber, index: number): Uint8Array | undefined {
    const header = this.#headers.find((kept) => slotOf(kept) === seq);
    return header === undefined ? undefined : this.#readPage(header, index);
  }

  /**
   * What a compacted copy of the store needs: the newest checkpoint at or below the stable slot, and all
   * later ones. This object must not be used afterwards.
   */
  needed(stable: SequenceNumber): NeededCheckpoints {
    const first = this.#headers.findLastIndex((header) => slotOf(header) <= stable);
    const headers = this.#headers.slice(Math.max(0, first));
    const unneeded = [...this.#leftovers, ...this.#versions.prune(headers)];
    const dropped = new Set(unneeded.map(toHex));
    const pages = [...this.#database.keys(RANGES.pages.start, RANGES.pages.end)];
    const free = new Set(this.#garbage.take(headers.slice(0, -1).map(nodeRangeOf)));
    const end = Math.max(1, ...headers.map(({ nodesEnd = 1 }) => nodesEnd));
    return {
      records: [
        { key: METADATA_KEYS.checkpoints, value: Buffer.from(JSON.stringify(headers)), isNew: true },
        { key: GARBAGE_KEY, value: this.#garbage.encode(), isNode: true },
      ],
      pages: pages.filter((key) => !dropped.has(toHex(key))),
      nodes: this.#nodes.numbers().filter((id) => id < end && !free.has(id)),
    };
  }

  #toStoredCheckpoint(header: StoredHeader): StoredCheckpoint {
    const version = (index: number): SequenceNumber | undefined => this.#versions.find(header, index);
    const { offset: _, ...fields } = header;
    return { ...fields, seq: slotOf(header), version, page: (index) => this.#readPage(header, index) };
  }

  #readPage(header: CheckpointHeader, index: number): Uint8Array | undefined {
    const version = this.#versions.find(header, index);
    return version === undefined ? undefined : this.#database.read(pageKey(index, version));
  }
}

function slotOf({ seq, offset = 0 }: StoredHeader): SequenceNumber {
  return seq - offset;
}

function nodeRangeOf({ seq, nodesEnd = 0 }: CheckpointHeader): NodeRange {
  return { seq, end: nodesEnd };
}
