/**
 * Where a state's tree has its nodes, so that memory need not hold them: the driver's. A number is written once, and what it names never
 * changes. What has been written can be read at once, and is durable before the next checkpoint that is saved.
 */
export interface NodeStore {
  /** No node of an earlier life has a number from here on. */
  readonly end: number;
  /** Numbers of the nodes that an earlier life wrote and no checkpoint has, ascending. They stay until they are told to be dropped. */
  readonly left: readonly number[];
  /** Whether so much waits for the disk that what is not urgent should wait too. */
  readonly isBehind: boolean;
  /** What was written under this number; undefined if there is nothing. A copy, which the caller may keep. */
  read(id: number): Uint8Array | undefined;
  /** A hint: these will be read next. */
  prefetch?(ids: readonly number[]): void;
  /** The bytes must not change afterwards. `former` is the number of a page that has much in common with this one, if it is still there. */
  write(id: number, bytes: Uint8Array, former?: number): void;
  /** A hint: what was written so far is of a state that is being fetched, and need not make way for the log. */
  hurry?(): void;
}

/** For replicas without a disk. */
export class MemoryNodes implements NodeStore {
  readonly end: number = 1;
  readonly left: readonly number[] = [];
  readonly isBehind: boolean = false;
  readonly #nodes = new Map<number, Uint8Array>();

  read(id: number): Uint8Array | undefined {
    return this.#nodes.get(id);
  }

  write(id: number, bytes: Uint8Array): void {
    this.#nodes.set(id, bytes);
  }
}

/** What a checkpoint means for the nodes on the disk. */
export interface SavedNodes {
  /** All nodes of the checkpoint have numbers below. */
  readonly end: number;
  /** Those that the checkpoint before may have, and this one has not. */
  readonly dropped: readonly number[];
  /** Nodes below `end` that no checkpoint has, ascending: of a state that is being fetched. A restart must know of them. */
  readonly loose?: readonly number[];
  /** If it is given: all that this checkpoint has, ascending. No others belong to it. */
  readonly only?: Float64Array;
}
