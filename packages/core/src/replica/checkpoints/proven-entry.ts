import type { Digest } from "../../kernel/ids.ts";
import type { ServiceTraits } from "../../service/interface/service-traits.ts";
import { hasSortedTree, isBranchRecord } from "../../state-tree/node-formats.ts";
import { type FurtherKeys, verifyProof } from "../../state-tree/proof.ts";
import { orderedKeyOf } from "../../state-tree/text-keys.ts";
import { ORDERED_PART } from "../../state-tree/tree-content.ts";
import { CATALOG_ENTRY, isRowName, jsonOfRow } from "../../traits/stored-rows.ts";
import { LIMITS } from "../../wire/limits.ts";
import { rootFromPath } from "../../wire/merkle.ts";
import { type Anchor, pageLeaf } from "../../wire/peers/anchor.ts";
import { CheckpointProof } from "../../wire/peers/progress.ts";
import { DecodeError, Reader } from "../../wire/reader.ts";
import type { Hash } from "../../wire/value.ts";
import { Writer } from "../../wire/writer.ts";
import { Part, partKey } from "../state/tree/tree-parts.ts";
import type { TreeSnapshot } from "./transfer/tree-snapshot.ts";

/** Upper bound on the number of branches between the root and a page. */
const BRANCHES_MAX = 64;
/** While the state moves, a key has three places beside the first, and the catalog has two. */
const FURTHER_NODES_MAX = 5 * BRANCHES_MAX;
const CATALOG_KEY = partKey(Part.Map, CATALOG_ENTRY);

/**
 * An entry of the replicated state at a stable checkpoint, with a proof that the cluster's public keys
 * verify.
 */
export interface ProvenEntry {
  readonly checkpoint: CheckpointProof;
  /**
   * The digest of the orderer's part. The checkpoint's root covers this digest and the root of the state
   * tree.
   */
  readonly part: Digest;
  /** The root of the state tree, and the nodes on the paths to the key and, for a row, to the catalog. */
  readonly nodes: readonly Uint8Array[];
}

/**
 * Proves the service's value for a key at a stable checkpoint; null if the snapshot is missing, or was
 * taken between the steps of a command.
 */
export function proveEntry(
  key: Uint8Array,
  anchor: Anchor,
  snapshot: TreeSnapshot | null,
  { hash, traits }: { readonly hash: Hash; readonly traits?: ServiceTraits },
): ProvenEntry | null {
  if (snapshot === null) return null;
  const mark = traits?.steps && partKey(Part.Map, traits.steps.unfinishedKey);
  if (mark && snapshot.prove([mark]).values[0] !== undefined) return null;
  const part = pageLeaf(0, anchor.part, hash);
  return { checkpoint: anchor.proof, part, nodes: snapshot.prove(keysInTree(key), catalogFor(key)).proof };
}

/** A service's key may be in its map or in its collections. */
function keysInTree(key: Uint8Array): Uint8Array[] {
  return [partKey(Part.Map, key), partKey(ORDERED_PART, orderedKeyOf(key))];
}

/** From feature level 10 on, a row can only be read with the layouts in the catalog. */
function catalogFor(key: Uint8Array): FurtherKeys {
  return ([, row], root) => (row !== undefined && isRowName(key) && hasSortedTree(root) ? [CATALOG_KEY] : []);
}

export function encodeProvenEntry({ checkpoint, part, nodes }: ProvenEntry): Uint8Array {
  const { seq, root, aggregate } = checkpoint;
  const out = new Writer(4_096).u48(seq).digest(root).bytes(aggregate).digest(part);
  out.u32(branchesBeforePage(nodes));
  for (const node of nodes) out.bytes(node);
  return out.finish();
}

/** Throws {@link DecodeError}. */
export function decodeProvenEntry(bytes: Uint8Array): ProvenEntry {
  const input = new Reader(bytes);
  const seq = input.u48();
  const root = input.digest();
  const checkpoint = new CheckpointProof({ seq, root, aggregate: input.bytes(LIMITS.certificateBytesMax) });
  const part = input.digest();
  const branches = input.count(BRANCHES_MAX, 4);
  const nodes: Uint8Array[] = [];
  while (input.remaining > 0 && nodes.length <= branches + FURTHER_NODES_MAX)
    nodes.push(input.bytes(input.remaining));
  input.end();
  if (branchesBeforePage(nodes) !== branches)
    throw new DecodeError("a proof with another number of branches");
  return { checkpoint, part, nodes };
}

function branchesBeforePage(nodes: readonly Uint8Array[]): number {
  return nodes.findIndex((node) => !isBranchRecord(node));
}

/**
 * Returns the proven value for a key of the service, or undefined if the key is proven absent. The value of a
 * collection's entry is its JSON, and in a state of level 9 its stored row. Throws {@link DecodeError} if the proof is
 * invalid. The caller must verify the checkpoint's certificate.
 */
export function openProvenEntry(
  { checkpoint, part, nodes }: ProvenEntry,
  key: Uint8Array,
  hash: Hash,
): Uint8Array | undefined {
  const [top] = nodes;
  if (top === undefined) throw new DecodeError("a proof without a tree");
  const root = hash(top);
  if (rootFromPath(root, { index: 1, count: 2 }, [part], hash) !== checkpoint.root)
    throw new DecodeError("a proof of another checkpoint");
  const [inMap, row, ...catalog] = verifyProof(nodes, keysInTree(key), { root, hash }, catalogFor(key));
  return row === undefined || catalog.length === 0 ? (row ?? inMap) : jsonOfRow(key, row, catalog[0]);
}
