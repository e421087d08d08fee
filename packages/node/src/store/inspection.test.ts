import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { HotNodes } from "@destiny/core/state-tree/hot-nodes";
import { pagesOf, StateTree } from "@destiny/core/state-tree/state-tree";
import { TreeHashing } from "@destiny/core/state-tree/tree-hashing";
import { Writer } from "@destiny/core/wire/writer";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { expect, test } from "vitest";
import { inspectStore } from "./inspection.ts";
import type { NodeTable } from "./state/node-table.ts";
import { Store } from "./store.ts";

test("an inspection reads every node of the state's tree, and names missing and wrong nodes", async () => {
  const dir = mkdtempSync(join(tmpdir(), "destiny-inspection-"));
  const options = { dir, cluster: "c".repeat(32), replica: 1, historyBytesMax: 1_000_000 };
  const store = await Store.open({ ...options, failed: () => expect.unreachable() });
  const nodes = new HotNodes(digestOf, store.nodes);
  const tree = new StateTree(nodes);
  for (let i = 0; i < 2_000; i += 1)
    tree.put(new TextEncoder().encode(`D ${i}`), new Uint8Array(300).fill(i));
  const { root } = tree.capture();
  new TreeHashing(root, nodes).advance(Number.POSITIVE_INFINITY);
  const pages = [Uint8Array.of(7), new Writer(10).u32(0).u48(root.id).finish()];
  store.saveCheckpoint({
    seq: 4,
    cut: [4],
    pageCount: 2,
    meta: Uint8Array.of(1),
    pages: pages.map((bytes, index) => ({ index, bytes })),
    nodes: { end: nodes.end, dropped: [] },
  });
  await store.flush();
  const ids = [...pagesOf(nodes, root)].map(({ id }) => id);
  await expect.poll(() => store.loadCheckpoint()?.seq).toBe(4);
  await store.close();
  const sound = await inspectStore(dir);
  expect(sound.damage).toEqual([]);
  expect(sound.checkpoint?.nodes).toBeGreaterThan(ids.length);

  const again = await Store.open({ ...options, failed: () => expect.unreachable() });
  const missing = ids[3] ?? 0;
  const other = ids[70] ?? 0;
  (again.nodes as NodeTable).remove([missing]);
  await expect.poll(() => again.nodes.read(missing)).toBeUndefined();
  again.nodes.write(other, Uint8Array.of(4));
  await again.close();
  const { damage } = await inspectStore(dir);
  expect([...damage].sort()).toEqual(
    [missing, other].map((id) => `Node ${id} of the state's tree after slot 4 is damaged or missing.`).sort(),
  );
  rmSync(dir, { recursive: true });
});
