import type { SequenceNumber } from "../../kernel/ids.ts";
import type { HotNodes } from "../../state-tree/hot-nodes.ts";
import type { Branch } from "../../state-tree/node.ts";
import type { NodeStore } from "../../state-tree/node-store.ts";
import type { Anchor } from "../../wire/peers/anchor.ts";
import type { Hash } from "../../wire/value.ts";
import type { TreeForm } from "./forms/tree-form.ts";
import { indexLeft } from "./transfer/left-nodes.ts";
import { TreeCollecting } from "./transfer/tree-collecting.ts";

interface TransferBaseOptions {
  readonly hash: Hash;
  readonly store: NodeStore;
  readonly nodes: HotNodes;
  readonly form: TreeForm;
}

/** The local nodes that a state transfer need not fetch: those of a checkpoint, and of earlier attempts. */
export class TransferBase {
  readonly #options: TransferBaseOptions;
  /** The local checkpoint at the start of the transfer. */
  #checkpoint: { readonly seq: SequenceNumber; readonly root: Branch | null } | null = null;
  /** Ids of nodes on the disk that belong to no checkpoint, left by an unfinished transfer. */
  #orphanIds: readonly number[];

  constructor(options: TransferBaseOptions) {
    this.#options = options;
    this.#orphanIds = options.store.left;
  }

  /** The slot of the checkpoint that must stay on the disk, because the new state reuses its nodes. */
  get seq(): SequenceNumber | null {
    return this.#checkpoint?.seq ?? null;
  }

  /** Prepares to fetch an anchor's state. `seq` is the slot of the newest local checkpoint. */
  collect(anchor: Anchor, before: TreeCollecting | null, seq: SequenceNumber): TreeCollecting {
    const { hash, store, nodes, form } = this.#options;
    if (before === null) this.#checkpoint = { seq, root: form.saved };
    const ids = this.takeOrphanIds();
    const left = { ids, found: indexLeft(store, ids, hash) };
    return new TreeCollecting({ anchor, before, nodes, own: this.#checkpoint?.root ?? null, left });
  }

  /** Allows the checkpoint to be deleted. Called while no transfer runs. */
  release(): void {
    this.#checkpoint = null;
  }

  /** Remembers the nodes that an abandoned transfer has written. */
  onAbandoned(written: readonly number[]): void {
    this.#orphanIds = written;
  }

  /** Returns the nodes of an unfinished transfer once. The caller reuses or deletes them. */
  takeOrphanIds(): readonly number[] {
    const ids = this.#orphanIds;
    this.#orphanIds = [];
    return ids;
  }
}
