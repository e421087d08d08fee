import { COUNTER_MAX, type SequenceNumber } from "../kernel/ids.ts";
import { Reader } from "../wire/reader.ts";
import { Writer } from "../wire/writer.ts";
import type { SavedNodes } from "./node-store.ts";

/** A checkpoint on the disk, as far as it says which nodes are its own. */
export interface NodeRange {
  readonly seq: SequenceNumber;
  /** All nodes that it has have numbers below. */
  readonly end: number;
}

/** Nodes that a checkpoint was the first to lack. */
interface Dropped {
  readonly seq: SequenceNumber;
  readonly ids: readonly number[];
}

/** In place of a sequence number: no checkpoint needs these nodes. */
const NOBODY = 0;
/** The same: these are loose, the first and the last of each run. */
const LOOSE = COUNTER_MAX;

/** The nodes on a disk that the newest checkpoint does not have, and an earlier one does that is kept. For drivers. */
export class NodeGarbage {
  #dropped: readonly Dropped[] = [];
  #loose: readonly number[] = [];

  /** What {@link encode} gave. */
  static decode(bytes: Uint8Array): NodeGarbage {
    const garbage = new NodeGarbage();
    const input = new Reader(bytes);
    const dropped: Dropped[] = [];
    while (input.remaining > 0) {
      const seq = input.u48();
      const ids = Array.from({ length: input.u32() }, () => input.u48());
      if (seq === LOOSE) garbage.#loose = inRuns(ids);
      else dropped.push({ seq, ids });
    }
    garbage.#dropped = dropped;
    return garbage;
  }

  /** Nodes of a state that was being fetched when the newest checkpoint was taken, ascending: it does not have them. */
  get loose(): readonly number[] {
    return this.#loose;
  }

  /** `free` are nodes that {@link take} gave, and that may still be there. */
  encode(free: readonly number[] = []): Uint8Array {
    const out = new Writer(1_024);
    const dropped = [...this.#dropped, { seq: NOBODY, ids: free }, { seq: LOOSE, ids: runsOf(this.#loose) }];
    for (const { seq, ids } of dropped) {
      if (ids.length === 0) continue;
      out.u48(seq).u32(ids.length);
      for (const id of ids) out.u48(id);
    }
    return out.finish();
  }

  /**
   * A checkpoint is saved. `existing` gives the numbers of all nodes on the disk, ascending: it is asked for only if the checkpoint says all
   * that it has.
   */
  add(
    seq: SequenceNumber,
    { end, dropped, loose = [], only }: SavedNodes,
    existing: () => Iterable<number>,
  ): void {
    this.#loose = loose;
    if (only === undefined) this.#dropped = [...this.#dropped, { seq, ids: dropped }];
    else this.#dropped = [{ seq, ids: [...without(existing(), only)].filter((id) => id < end) }];
  }

  /**
   * This checkpoint becomes the newest again. The nodes that later checkpoints dropped are in use again or have numbers from its `end`
   * on, and those numbers may be given to new nodes.
   */
  rollBack({ seq, end }: NodeRange): void {
    const earlier = this.#dropped.filter((dropped) => dropped.seq <= seq);
    this.#dropped = earlier.map((dropped) => ({
      seq: dropped.seq,
      ids: dropped.ids.filter((id) => id < end),
    }));
    this.#loose = this.#loose.filter((id) => id < end);
  }

  /** Takes the nodes off the books that may be deleted: none of these checkpoints has them, and the newest neither. */
  take(kept: readonly NodeRange[]): readonly number[] {
    const free: number[] = [];
    const left: Dropped[] = [];
    for (const { seq, ids } of this.#dropped) {
      // Numbers are given in order, and a node was there until `seq`: a checkpoint before that has it if it has higher numbers.
      const end = kept.reduce((most, table) => (table.seq < seq ? Math.max(most, table.end) : most), 0);
      for (const id of ids) if (id >= end) free.push(id);
      const needed = ids.filter((id) => id < end);
      if (needed.length > 0) left.push({ seq, ids: needed });
    }
    this.#dropped = left;
    return free;
  }
}

function* without(existing: Iterable<number>, only: Float64Array): Generator<number> {
  let at = 0;
  for (const id of existing) {
    while (at < only.length && (only[at] as number) < id) at += 1;
    if (only[at] !== id) yield id;
  }
}

/** The first and the last of numbers that follow each other, again and again. */
function runsOf(ids: readonly number[]): readonly number[] {
  const runs: number[] = [];
  for (const [at, id] of ids.entries()) {
    if (ids[at - 1] !== id - 1) runs.push(id);
    if (ids[at + 1] !== id + 1) runs.push(id);
  }
  return runs;
}

function inRuns(runs: readonly number[]): readonly number[] {
  const ids: number[] = [];
  for (let at = 0; at < runs.length; at += 2)
    for (let id = runs[at] as number; id <= (runs[at + 1] as number); id += 1) ids.push(id);
  return ids;
}
