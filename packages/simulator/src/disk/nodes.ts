import type { SavedCheckpoint } from "@destiny/core/effects/effects";
import { NodeGarbage, type NodeRange } from "@destiny/core/state-tree/garbage";
import type { NodeStore } from "@destiny/core/state-tree/node-store";

/**
 * The nodes of a state's tree on a simulated disk. They are durable with the next checkpoint that is saved, and deleted as soon as the
 * contract allows it: who reads one after that finds nothing.
 */
export class SimulatedNodes implements NodeStore {
  readonly isBehind: boolean = false;
  readonly left: readonly number[] = [];
  readonly #nodes: Map<number, Uint8Array>;
  #end = 1;
  /** Numbers of nodes that a crash would lose: since the last checkpoint, and before. */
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

  write(id: number, bytes: Uint8Array): void {
    this.#nodes.set(id, bytes);
    this.#end = Math.max(this.#end, id + 1);
    this.#fresh.push(id);
  }

  /** A checkpoint is on its way. Returns what is to be called once it is durable. */
  begin(): () => void {
    const fresh = this.#fresh;
    this.#fresh = [];
    this.#waiting.add(fresh);
    return () => void this.#waiting.delete(fresh);
  }

  /** A checkpoint is durable: deletes what neither it nor those that are kept beside it have. */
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

  /** Loses what is not durable. */
  crash(): void {
    for (const ids of [...this.#waiting, this.#fresh]) for (const id of ids) this.#nodes.delete(id);
    this.#waiting.clear();
    this.#fresh = [];
  }

  /** Everything durable. */
  copy(): SimulatedNodes {
    const copy = new SimulatedNodes(this.#nodes, NodeGarbage.decode(this.#garbage.encode()));
    copy.#end = this.#end;
    copy.#tables = this.#tables;
    copy.#fresh = [...this.#waiting, this.#fresh].flat();
    copy.crash();
    return copy;
  }

  /** Lets nodes come back as something else from now on. */
  corrupt(rot: (bytes: Uint8Array) => Uint8Array): void {
    for (const [id, bytes] of this.#nodes) this.#nodes.set(id, rot(bytes));
  }
}
