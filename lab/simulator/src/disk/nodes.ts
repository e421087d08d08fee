import type { SavedCheckpoint } from "@destiny/core/effects/effects";
import { NodeGarbage, type NodeRange } from "@destiny/core/state-tree/garbage";
import type { NodeStore } from "@destiny/core/state-tree/node-store";

/**
 * The nodes of the state tree on a simulated disk. A node becomes durable with the next saved checkpoint. It
 * is deleted as early as the contract of {@link NodeStore} allows, so that a late read finds nothing.
 */
export class SimulatedNodes implements NodeStore {
  readonly isBehind: boolean = false;
  readonly left: readonly number[] = [];
  readonly #nodes: Map<number, Uint8Array>;
  #end = 1;
  /**
   * The ids of the nodes written since the last checkpoint. A crash loses them, and also the nodes in
   * `#waiting`, whose checkpoints are not durable yet.
   */
  #fresh: number[] = [];
  readonly #waiting = new Set<readonly number[]>();
  readonly #garbage: NodeGarbage;
  #tables: readonly NodeRange[] = [];

  constructor(nodes: ReadonlyMap<number, Uint8Array> = new Map(), garbage: NodeGarbage = new NodeGarbage()) {
    this.#nodes = new Map(nodes);
    this.#garbage = garbage;
  }

  get end(): number {
    return this.#end;
  }

  read(id: number): Uint8Array | undefined {
    return this.#nodes.get(id);
  }

  hwithoutEpochs(): boolean {
    return true;
  }

  write(id: number, bytes: Uint8Array): void {
    this.#nodes.set(id, new Uint8Array(bytes));
    this.#end = Math.max(this.#end, id + 1);
    this.#fresh.push(id);
  }

  /**
   * Notes that a checkpoint is being written. Returns the function to call once the checkpoint is durable.
   */
  begin(): () => void {
    const fresh = this.#fresh;
    this.#fresh = [];
    this.#waiting.add(fresh);
    return () => void this.#waiting.delete(fresh);
  }

  /** Called when a checkpoint is durable. Deletes the nodes that belong to no kept checkpoint. */
  save({ seq, nodes, kept }: SavedCheckpoint): void {
    if (nodes === undefined) return;
    const tables = this.#tables.filter((table) => table.seq < seq && kept.includes(table.seq));
    const existing = (): number[] => [...this.#nodes.keys()].sort((a, b) => a - b);
    this.#garbage.add(seq, nodes, existing);
    for (const id of this.#garbage.take(tables)) this.#nodes.delete(id);
    this.#tables = [...tables, { seq, end: nodes.end }];
  }

  /** Keeps only the nodes of the newest checkpoint, which becomes slot 0. */
  beginEpoch(): void {
    for (const id of this.#garbage.take([])) this.#nodes.delete(id);
    this.#tables = this.#tables.slice(-1).map(({ end }) => ({ seq: 0, end }));
  }

  /** Loses the nodes that are not durable. */
  crash(): void {
    for (const ids of [...this.#waiting, this.#fresh]) for (const id of ids) this.#nodes.delete(id);
    this.#waiting.clear();
    this.#fresh = [];
  }

  /** A copy with only the durable nodes. */
  copy(): SimulatedNodes {
    const copy = new SimulatedNodes(this.#nodes, NodeGarbage.decode(this.#garbage.encode()));
    copy.#end = this.#end;
    copy.#tables = this.#tables;
    copy.#fresh = [...this.#waiting, this.#fresh].flat();
    copy.crash();
    return copy;
  }

  /** Replaces every node by what `rot` returns for it. */
  corrupt(rot: (bytes: Uint8Array) => Uint8Array): void {
    for (const [id, bytes] of this.#nodes) this.#nodes.set(id, rot(bytes));
  }
}
