import type { Effect } from "@destiny/core/effects/effects";
import { Port } from "@destiny/core/effects/port";
import { ROOT } from "@destiny/core/kernel/ids";
import { invariant, present } from "@destiny/core/kernel/invariant";
import { TreeSnapshot } from "@destiny/core/replica/checkpoints/transfer/tree-snapshot";
import { HotNodes } from "@destiny/core/state-tree/hot-nodes";
import { MemoryNodes } from "@destiny/core/state-tree/node-store";
import { StateTree } from "@destiny/core/state-tree/state-tree";
import { TreeHashing } from "@destiny/core/state-tree/tree-hashing";
import { MerkleTree } from "@destiny/core/wire/merkle";
import { Anchor, pageLeaf } from "@destiny/core/wire/peers/anchor";
import { CheckpointProof } from "@destiny/core/wire/peers/progress";
import { type FetchNodes, StatePages } from "@destiny/core/wire/peers/state-transfer";
import type { Hash } from "@destiny/core/wire/value";

/** A checkpoint as tests need one: a tree with these values, its anchor, and a correct replica's answers. */
export class ModelState {
  readonly seq: number;
  readonly values: readonly Uint8Array[];
  readonly anchor: Anchor;
  readonly snapshot: TreeSnapshot;

  constructor(hash: Hash, seq: number, values: readonly Uint8Array[]) {
    this.seq = seq;
    this.values = values;
    const nodes = new HotNodes(hash, new MemoryNodes());
    const tree = new StateTree(nodes);
    for (const [index, value] of values.entries()) tree.put(Uint8Array.of(1, index >> 8, index), value);
    const { root } = tree.capture();
    new TreeHashing(root, nodes).advance(Number.POSITIVE_INFINITY);
    this.snapshot = new TreeSnapshot(root, nodes);

    const part = Uint8Array.of(seq);
    const leaves = [pageLeaf(0, part, hash), present(root.digest, "a hashed tree")];
    const merkle = new MerkleTree(leaves, hash);
    const proof = new CheckpointProof({ seq, root: merkle.root, aggregate: new Uint8Array(48) });
    this.anchor = new Anchor({ proof, part, pageCount: leaves.length, path: merkle.path(0) });
  }

  answer(request: FetchNodes): StatePages {
    const effects: Effect[] = [];
    this.snapshot.answer(0, request, new Port({ push: (effect) => void effects.push(effect) }, ROOT));
    const [effect] = effects;
    invariant(
      effect?.type === "send" && effect.message instanceof StatePages,
      "a request for existing nodes",
    );
    return effect.message;
  }
}

/** Values with bytes that tell them apart. */
export function valuesOf(count: number, length: number): Uint8Array[] {
  return Array.from({ length: count }, (_, index) => new Uint8Array(length).fill(index % 251));
}
