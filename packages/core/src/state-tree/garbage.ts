import { COUNTER_MAX, type SequenceNumber } from "../kernel/ids.ts";
import { Reader } from "../wire/reader.ts";
import { Writer } from "../wire/writer.ts";
import type { SavedNodes } from "./node-store.ts";

/** A saved checkpoint and the range of node ids that it may use. */
export interface NodeRange {
  readonly seq: SequenceNumber;
  /** All nodes of the checkpoint have ids below `end`. */
  readonly end: number;
}

/** Nodes that earlier checkpoints may contain and that checkpoint `seq` no longer contains. */
interface Dropped {
  readonly seq: SequenceNumber;
  readonly ids: readonly number[];
}

/** Marker in place of a sequence number: no checkpoint needs the listed nodes. */
const FREE_LIST = 0;
/** Marker in place of a sequence number: the list holds the loose nodes, as first and last id of each run. */
const LOOSE_LIST = COUNTER_MAX;

/**
 * Tracks nodes on disk that the newest checkpoint no longer contains, until no retained checkpoint needs
 * them. A driver calls `add` for each saved checkpoint, and deletes the nodes that `take` returns.
 */
export class NodeGarbage {
  #droppedByCheckpoint: readonly Dropped[] = [];
  #looseIds: readonly number[] = [];

  /** Decodes the output of {@link encode}. */
  static decode(bytes: Uint8Array): NodeGarbage {
    const garbage = new NodeGarbage();
    const input = new Reader(bytes);
    const dropped: Dropped[] = [];
    while (input.remaining > 0) {
      const seq = input.u48();
      const ids = Array.from({ length: input.count(input.remaining, 6) }, () => input.u48());
      if (seq === LOOSE_LIST) garbage.#looseIds = expandRuns(ids);
      else dropped.push({ seq, ids });
    }
    garbage.#droppedByCheckpoint = dropped;
    return garbage;
  }

  /**
   * Ascending ids of the nodes of a state that was being fetched when the newest checkpoint was taken. That
   * checkpoint does not contain these nodes.
   */
  get loose(): readonly number[] {
    return this.#looseIds;
  }

  /**
   * Encodes the lists. `free` holds ids that {@link take} returned and whose deletion may not be complete.
   */
  encode(free: readonly number[] = []): Uint8Array {
    const out = new Writer(1_024);
    const dropped = [
      ...this.#droppedByCheckpoint,
      { seq: FREE_LIST, ids: free },
      { seq: LOOSE_LIST, ids: runsOf(this.#looseIds) },
    ];
    for (const { seq, ids } of dropped) {
      if (ids.length === 0) continue;
      out.u48(seq).u32(ids.length);
      for (const id of ids) out.u48(id);
    }
    return out.finish();
  }

  /**
   * Records a saved checkpoint. `existing` returns the ids of all nodes on disk in ascending order. It is
   * called only if the checkpoint lists all its nodes in `only`.
   */
  add(
    seq: SequenceNumber,
    { end, dropped, loose = [], only }: SavedNodes,
    existing: () => Iterable<number>,
  ): void {
    this.#looseIds = loose;
    if (only === undefined) this.#droppedByCheckpoint = [...this.#droppedByCheckpoint, { seq, ids: dropped }];
    else this.#droppedByCheckpoint = [{ seq, ids: [...idsNotIn(existing(), only)].filter((id) => id < end) }];
  }

  /**
   * Makes an earlier checkpoint the newest again. Each node that a later checkpoint dropped is then either in
   * use again, or has an id from `end` on, which may be given to a new node. Such nodes are removed from the
   * lists.
   */
  rollBack({ seq, end }: NodeRange): void {
    const earlier = this.#droppedByCheckpoint.filter((dropped) => dropped.seq <= seq);
    this.#droppedByCheckpoint = earlier.map((dropped) => ({
      seq: dropped.seq,
      ids: dropped.ids.filter((id) => id < end),
    }));
    this.#looseIds = this.#looseIds.filter((id) => id < end);
  }

  /**
   * Removes and returns the ids of the nodes that may be deleted, because neither the newest checkpoint nor
   * any checkpoint in `kept` contains them.
   */
  take(kept: readonly NodeRange[]): readonly number[] {
    const free: number[] = [];
    const left: Dropped[] = [];
    for (const { seq, ids } of this.#droppedByCheckpoint) {
      // Ids are assigned in increasing order, and these nodes were in the tree until `seq`. An earlier
      // checkpoint therefore contains such a node if the node's id is below the checkpoint's `end`.
      const end = kept.reduce((most, table) => (table.seq < seq ? Math.max(most, table.end) : most), 0);
      for (const id of ids) if (id >= end) free.push(id);
      const needed = ids.filter((id) => id < end);
      if (needed.length > 0) left.push({ seq, ids: needed });
    }
    this.#droppedByCheckpoint = left;
    return free;
  }
}

function* idsNotIn(existing: Iterable<number>, only: Float64Array): Generator<number> {
  let at = 0;
  for (const id of existing) {
    while (at < only.length && (only[at] as number) < id) at += 1;
    if (only[at] !== id) yield id;
  }
}

/** Compresses ascending ids into the first and the last id of each run of consecutive ids. */
function runsOf(ids: readonly number[]): readonly number[] {
  const runs: number[] = [];
  for (const [at, id] of ids.entries()) {
    if (ids[at - 1] !== id - 1) runs.push(id);
    if (ids[at + 1] !== id + 1) runs.push(id);
  }
  return runs;
}

function expandRuns(runs: readonly number[]): readonly number[] {
  const ids: number[] = [];
  for (let at = 0; at < runs.length; at += 2)
    for (let id = runs[at] as number; id <= (runs[at + 1] as number); id += 1) ids.push(id);
  return ids;
}
