import { hash } from "node:crypto";
import { ModelDisk } from "@destiny/testkit/state/model-disk";
import { expect, test } from "vitest";
import type { Effect } from "../../../effects/effects.ts";
import { Port } from "../../../effects/port.ts";
import { ROOT } from "../../../kernel/ids.ts";
import { HotNodes } from "../../../state-tree/hot-nodes.ts";
import type { Branch } from "../../../state-tree/node.ts";
import { StateTree } from "../../../state-tree/state-tree.ts";
import { TreeHashing } from "../../../state-tree/tree-hashing.ts";
import { Anchor } from "../../../wire/peers/anchor.ts";
import { CheckpointProof } from "../../../wire/peers/progress.ts";
import type { FetchNodes, StatePages } from "../../../wire/peers/state-transfer.ts";
import { indexLeft } from "./left-nodes.ts";
import { TreeCollecting } from "./tree-collecting.ts";
import { TreeSnapshot } from "./tree-snapshot.ts";

const digestOf = (bytes: Uint8Array): string => hash("sha256", bytes, "binary");

class Source {
  readonly nodes = new HotNodes(digestOf, new ModelDisk());
  readonly tree = new StateTree(this.nodes);

  put(from: number, to: number, fill: number): this {
    for (let i = from; i < to; i += 1)
      this.tree.put(new TextEncoder().encode(`D ${i}`), new Uint8Array(200).fill(fill));
    return this;
  }

  hashed(): Branch {
    const { root } = this.tree.capture();
    new TreeHashing(root, this.nodes).advance(Number.POSITIVE_INFINITY);
    return root;
  }
}

/**
 * Fetches a state onto a disk in a new life, until so many bytes have come. Returns how many did, and the
 * root if all is there.
 */
function fetch(disk: ModelDisk, source: Source, root: Branch, most = Number.POSITIVE_INFINITY) {
  const nodes = new HotNodes(digestOf, disk);
  const ids = [...disk.nodes.keys()].sort((a, b) => a - b);
  const left = { ids, found: indexLeft(disk, ids, digestOf) };
  const proof = new CheckpointProof({ seq: 8, root: "r".repeat(32), aggregate: new Uint8Array(48) });
  const path = [root.digest as string];
  const anchor = new Anchor({ proof, part: new Uint8Array(1), pageCount: 2, path });
  const collecting = new TreeCollecting({ anchor, nodes, own: null, before: null, left });
  const tasks = [collecting.opening];
  let bytes = 0;
  // The last first, as a transfer does it: so branches are completed one after the other.
  for (let task = tasks.pop(); task !== undefined && bytes < most; task = tasks.pop()) {
    const effects: Effect[] = [];
    const port = new Port({ push: (effect) => void effects.push(effect) }, ROOT);
    new TreeSnapshot(root, source.nodes).answer(1, collecting.request(task, 1) as FetchNodes, port);
    const [effect] = effects;
    const pages = (effect?.type === "send" ? effect.message : null) as StatePages;
    for (const { length } of pages.pieces) bytes += length;
    const { culprit, next } = collecting.take(task, pages, 1);
    expect(culprit).toBeNull();
    tasks.push(...(next as typeof tasks));
  }
  if (!collecting.complete) return { bytes, entries: 0, written: collecting.written };
  const tree = new StateTree(nodes);
  tree.adopt(collecting.root);
  return { bytes, entries: [...tree.entries()].length, written: collecting.written };
}

test("a transfer keeps its fetched nodes across a restart, also for a newer state", () => {
  const source = new Source().put(0, 40_000, 1);
  const root = source.hashed();
  const whole = fetch(new ModelDisk(), source, root);
  expect(whole.entries).toBe(40_000);
  const disk = new ModelDisk();
  let came = 0;
  for (const most of [2_000_000, 3_000_000]) came += fetch(disk, source, root, most).bytes;
  const newer = source.put(0, 3, 2).hashed();
  const last = fetch(disk, source, newer);
  expect(last.entries).toBe(40_000);
  // Branches of which something is missing come again, and so do pages that have changed.
  expect(came + last.bytes).toBeLessThan(whole.bytes * 1.1);
  expect(last.written).toEqual(expect.arrayContaining([...disk.nodes.keys()]));
});

test("a branch that lacks something, or is damaged, does not count as whole", () => {
  const source = new Source().put(0, 5_000, 1);
  const root = source.hashed();
  for (const spoil of [(id: number) => id % 50 === 0, (id: number) => id === 7]) {
    const disk = new ModelDisk();
    fetch(disk, source, root);
    for (const id of [...disk.nodes.keys()]) if (spoil(id)) disk.nodes.delete(id);
    expect(fetch(disk, source, root).entries).toBe(5_000);
  }
});
