import type { Digest } from "../kernel/ids.ts";

/**
 * The driver's storage for the nodes of the state tree, which lets the state be larger than memory. Each id
 * is written once, and its content never changes. A written node is readable at once, and is durable before
 * the next saved checkpoint.
 */
export interface NodeStore {
  /** All nodes written before this process started have ids below `end`. */
  readonly end: number;
  /**
   * Ascending ids of nodes that were written before this process started and belong to no checkpoint. They
   * stay on disk until a checkpoint lists them as dropped.
   */
  readonly left: readonly number[];
  /** Whether the backlog of writes is so large that work that is not urgent should be postponed. */
  readonly isBehind: boolean;
  /** Whether the disk has enough to do, so that a checkpoint need not hurry. True well before `isBehind`. */
  readonly isBusy?: boolean;
  /**
   * Whether {@link read} throws unless a node matches a checksum over its id and bytes. The replica then computes no
   * digest of a node that it reads for itself.
   */
  readonly hasChecksums?: boolean;
  /** The memory in which a replica may cache nodes of this store. */
  readonly cacheBytesMax?: number | undefined;
  /**
   * Returns the node's bytes, which the caller must not change, or undefined if there is no such node. With
   * `isBrief`, they may be valid only until the next call of the store.
   */
  read(id: number, isBrief?: boolean): Uint8Array | undefined;
  /** Whether many of the recent reads have had to wait for the disk. */
  readonly isWaitingForDisk?: boolean;
  /** Hints that these nodes will be read next. */
  prefetch?(ids: readonly number[]): void;
  /** Writes a copy of a node. */
  write(id: number, bytes: Uint8Array): void;
  /**
   * Computes the digests of pages, perhaps on other threads, and calls `done` at once or in a later turn. The pages
   * may change when this method has returned. `done` must do nothing but keep the digests.
   */
  hashPages?(pages: readonly Uint8Array[], done: (digests: readonly Digest[]) => void): void;
  /** Hints that the writes so far belong to a state transfer, and need not yield to writes of the log. */
  hurry?(): void;
  /** Hints that nobody reads or writes this array again, so that its memory can go back to the system at once. */
  discardMemory?(bytes: Uint8Array): void;
  /** Tells the operator of a node that could not be read for a peer. The replica goes on. */
  reportDamage?(error: Error): void;
}

/** A node store in memory, for replicas without a disk. */
export class MemoryNodes implements NodeStore {
  readonly end: number = 1;
  readonly left: readonly number[] = [];
  readonly isBehind: boolean = false;
  readonly #nodes = new Map<number, Uint8Array>();

  read(id: number): Uint8Array | undefined {
    return this.#nodes.get(id);
  }

  write(id: number, bytes: Uint8Array): void {
    this.#nodes.set(id, new Uint8Array(bytes));
  }
}

/** The information about a checkpoint that garbage collection of nodes needs. */
export interface SavedNodes {
  /** All nodes of the checkpoint have ids below `end`. */
  readonly end: number;
  /** Ids of nodes that the previous checkpoint may contain and this checkpoint does not. */
  readonly dropped: readonly number[];
  /**
   * Ascending ids below `end` of nodes that belong to a state transfer in progress and to no checkpoint. The
   * list must survive a restart.
   */
  readonly loose?: readonly number[];
  /** If present, the complete list of this checkpoint's node ids, in ascending order. */
  readonly only?: Float64Array;
}
