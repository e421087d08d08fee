import type { Digest } from "@destiny/core/kernel/ids";
import { DamagedStateError } from "@destiny/core/state-tree/hot-nodes";
import { Branch, type Node } from "@destiny/core/state-tree/node";
import { childrenInRecord, encodedIn, hasSortedTree, rootFor } from "@destiny/core/state-tree/node-formats";
import type { NodeStore } from "@destiny/core/state-tree/node-store";
import { Writer } from "@destiny/core/wire/writer";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { type ExportHeader, encodeHeader } from "./format.ts";

/** The size of one chunk of an export: 256 KiB, which take about a millisecond to read from the store. */
const CHUNK_BYTES = 262_144;

/** A tree on the disk. */
export interface StoredTree {
  readonly nodes: Pick<NodeStore, "read" | "prefetch">;
  /** The number of the root among the nodes. */
  readonly root: number;
}

/** The digest of a stored tree. Throws `DamagedStateError`. */
export function digestOfTree({ nodes, root }: StoredTree): Digest {
  return digestOf(encodedIn(readNode(nodes, root)));
}

/**
 * Yields the bytes of an export. The nodes are not hashed, because every reader verifies them. Throws if a
 * node is missing or damaged.
 */
export function* exportChunks(header: ExportHeader, tree: StoredTree): Generator<Uint8Array> {
  const encoded = encodedIn(readNode(tree.nodes, tree.root));
  const root = rootFor(encoded);
  yield encodeHeader(header, hasSortedTree(encoded));
  root.id = tree.root;
  const waiting: Node[] = [root];
  while (waiting.length > 0) {
    const out = new Writer(CHUNK_BYTES + 8_192);
    while (waiting.length > 0 && out.length < CHUNK_BYTES) out.bytes(nextFrame(waiting, tree));
    yield out.finish();
  }
}

function nextFrame(waiting: Node[], { nodes }: StoredTree): Uint8Array {
  const node = waiting.pop() as Node;
  const record = readNode(nodes, node.id);
  if (!(node instanceof Branch)) return record;
  const children = childrenInRecord(node, record).map((child) => child.node);
  nodes.prefetch?.(children.map(({ id }) => id));
  waiting.push(...children.reverse());
  return encodedIn(record);
}

function readNode(nodes: StoredTree["nodes"], id: number): Uint8Array {
  const record = nodes.read(id);
  if (record === undefined) throw new DamagedStateError(`node ${id} of the state is missing on the disk`);
  return record;
}
