import assert from "node:assert/strict";
import type { Effect } from "@destiny/core/effects/effects";
import { Port } from "@destiny/core/effects/port";
import { ROOT } from "@destiny/core/kernel/ids";
import { rulesOf } from "@destiny/core/kernel/rules";
import { savedTransfer } from "@destiny/core/replica/checkpoints/forms/tree-form";
import { TreeCollecting } from "@destiny/core/replica/checkpoints/transfer/tree-collecting";
import { TreeSnapshot } from "@destiny/core/replica/checkpoints/transfer/tree-snapshot";
import { findDamage } from "@destiny/core/state-tree/damage";
import { HotNodes } from "@destiny/core/state-tree/hot-nodes";
import type { Branch } from "@destiny/core/state-tree/node";
import { StateTree } from "@destiny/core/state-tree/state-tree";
import { TreeHashing } from "@destiny/core/state-tree/tree-hashing";
import type { Anchor } from "@destiny/core/wire/peers/anchor";
import { type FetchNodes, StatePages } from "@destiny/core/wire/peers/state-transfer";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { ModelDisk } from "./model-disk.ts";

export type Draw = (below: number) => number;

/** Seeded whole numbers. */
export function drawsOf(seed: number): Draw {
  let state = seed;
  return (below) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((state / 2 ** 32) * below);
  };
}

/** A tree on a disk that keeps only the last checkpoint. */
export class TreeMachine {
  readonly disk: ModelDisk = new ModelDisk();
  nodes!: HotNodes;
  tree!: StateTree;
  saved: Branch | null = null;
  /** A change takes effect at the next restart. */
  featureLevel: number;
  readonly #cacheBytes: number | undefined;

  constructor(featureLevel: number, cacheBytes?: number) {
    this.featureLevel = featureLevel;
    this.#cacheBytes = cacheBytes;
    this.restart();
  }

  restart(rootId: number | undefined = this.saved?.id): void {
    this.nodes = new HotNodes(digestOf, this.disk, this.#cacheBytes);
    this.tree = new StateTree(this.nodes, rulesOf({ featureLevel: this.featureLevel }));
    this.saved = rootId === undefined ? null : this.nodes.rootAt(rootId);
    if (this.saved !== null) this.tree.adopt(this.saved);
  }

  /** The writes of `meanwhile` run while the checkpoint is being hashed. */
  checkpoint(meanwhile: readonly (() => unknown)[] = []): Branch {
    const { root, replaced } = this.tree.capture();
    const hashing = new TreeHashing(root, this.nodes);
    for (const write of meanwhile) {
      write();
      hashing.advance(1);
    }
    hashing.advance(Number.POSITIVE_INFINITY);
    const dropped = replaced.map((node) => (typeof node === "number" ? node : node.id));
    this.disk.save(1, { nodes: { end: this.nodes.end, dropped } });
    this.saved = root;
    return root;
  }

  answer(request: FetchNodes): StatePages | null {
    const effects: Effect[] = [];
    const port = new Port({ push: (effect) => void effects.push(effect) }, ROOT);
    new TreeSnapshot(this.saved as Branch, this.nodes).answer(1, request, port);
    return effects[0]?.type === "send" ? (effects[0].message as StatePages) : null;
  }

  /** Fetches a peer's checkpoint with at most this many requests. Each answer first comes with a wrong byte. */
  fetch(peer: TreeMachine, before: TreeCollecting | null = null, requests = 1e6): TreeCollecting {
    const anchor = { seq: 1, path: [peer.saved?.digest] } as unknown as Anchor;
    const collecting = new TreeCollecting({ anchor, nodes: this.nodes, own: this.saved, before });
    const tasks = [collecting.opening];
    for (let count = 0, task = tasks.pop(); task && count < requests; count += 1, task = tasks.pop()) {
      const answer = peer.answer(collecting.request(task, 1)) as StatePages;
      const pieces = answer.pieces.map((piece) => piece.with(-1, ~(piece.at(-1) as number)));
      assert.equal(collecting.take(task, new StatePages({ seq: 1, ticket: 1, pieces }), 1).culprit, 1);
      tasks.push(...(collecting.take(task, answer, 1).next as typeof tasks));
    }
    return collecting;
  }

  install(collected: TreeCollecting): void {
    this.disk.save(1, savedTransfer(new Uint8Array(1), collected, this.saved, this.nodes));
    this.restart(collected.root.id);
  }

  expectExactlyItsNodes(): void {
    const seen = new Set<number>();
    assert.deepEqual([...findDamage(this.disk, (this.saved as Branch).id, { hash: digestOf, seen })], []);
    assert.equal(this.disk.nodes.size, seen.size);
  }
}
