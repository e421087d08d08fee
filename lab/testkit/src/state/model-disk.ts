import type { SavedCheckpoint } from "@destiny/core/effects/effects";
import type { SequenceNumber } from "@destiny/core/kernel/ids";
import { NodeGarbage, type NodeRange } from "@destiny/core/state-tree/garbage";
import type { NodeStore } from "@destiny/core/state-tree/node-store";

/** For tests: a disk that has only the nodes that it must have. */
export class ModelDisk implements NodeStore {
  readonly nodes: Map<number, Uint8Array> = new Map();
  readonly isBehind: boolean = false;
  readonly left: readonly number[] = [];
  readonly #garbage = new NodeGarbage();
  #tables: readonly NodeRange[] = [];

  get end(): number {
    return Math.max(0, ...this.nodes.keys()) + 1;
  }

  read(id: number): Uint8Array | undefined {
    return this.nodes.get(id);
  }

  hwithoutEpochs(): boolean {
    return true;
  }

  write(id: number, bytes: Uint8Array): void {
    this.nodes.set(id, new Uint8Array(bytes));
  }

  /** A checkpoint is saved; only these stay beside it. Deletes what none of them has. */
  save(
    seq: SequenceNumber,
    { nodes }: Pick<SavedCheckpoint, "nodes">,
    kept: readonly SequenceNumber[] = [],
  ): void {
    if (nodes === undefined) return;
    const tables = this.#tables.filter((table) => table.seq < seq && kept.includes(table.seq));
    const existing = (): number[] => [...this.nodes.keys()].sort((a, b) => a - b);
    this.#garbage.add(seq, nodes, existing);
    for (const id of this.#garbage.take(tables)) this.nodes.delete(id);
    this.#tables = [...tables, { seq, end: nodes.end }];
  }
}
