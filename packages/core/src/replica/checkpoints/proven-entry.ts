import type { Digest } from "../../kernel/ids.ts";
import type { ServiceTraits } from "../../service/interface/service-traits.ts";
import { findEntry } from "../../state-tree/level-9/page-bytes.ts";
import { type EntryProof, verifyOrderedProof, verifyProof } from "../../state-tree/level-9/proof.ts";
import { orderedKeyOf } from "../../state-tree/text-keys.ts";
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
  readonly entry: EntryProof;
  /** The path to the key in the ordered tree, if the state has that tree. */
  readonly ordered?: readonly Uint8Array[];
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
  if (mark && findEntry(snapshot.prove(mark).page, mark) >= 0) return null;
  const part = pageLeaf(0, anchor.part, hash);
  const ordered = snapshot.proveOrdered(orderedKeyOf(key));
  return { checkpoint: anchor.proof, part, entry: snapshot.prove(partKey(Part.Map, key)), ordered };
}

export function encodeProvenEntry({ checkpoint, part, entry, ordered = [] }: ProvenEntry): Uint8Array {
  const { seq, root, aggregate } = checkpoint;
  const out = new Writer(4_096).u48(seq).digest(root).bytes(aggregate).digest(part);
  out.u32(entry.branches.length);
  for (const branch of entry.branches) out.bytes(branch);
  for (const node of [entry.page, ...ordered]) out.bytes(node);
  return out.finish();
}

/** Throws {@link DecodeError}. */
export function decodeProvenEntry(bytes: Uint8Array): ProvenEntry {
  const input = new Reader(bytes);
  const seq = input.u48();
  const root = input.digest();
  const checkpoint = new CheckpointProof({ seq, root, aggregate: input.bytes(LIMITS.certificateBytesMax) });
  const part = input.digest();
  const branches = Array.from({ length: input.count(BRANCHES_MAX, 4) }, () => input.bytes(input.remaining));
  const page = input.bytes(input.remaining);
  const ordered: Uint8Array[] = [];
  while (input.remaining > 0 && ordered.length < BRANCHES_MAX) ordered.push(input.bytes(input.remaining));
  input.end();
  return { checkpoint, part, entry: { branches, page }, ordered };
}

/**
 * Returns the proven value for a key of the service, or undefined if the key is proven absent. Throws {@link
 * DecodeError} if the proof is invalid. The caller must verify the checkpoint's certificate.
 */
export function openProvenEntry(
  { checkpoint, part, entry, ordered = [] }: ProvenEntry,
  key: Uint8Array,
  hash: Hash,
): Uint8Array | undefined {
  const [top] = entry.branches;
  if (top === undefined) throw new DecodeError("a proof without a tree");
  const root = hash(top);
  if (rootFromPath(root, { index: 1, count: 2 }, [part], hash) !== checkpoint.root)
    throw new DecodeError("a proof of another checkpoint");
  const hashed = verifyProof(entry, partKey(Part.Map, key), { root, hash });
  return verifyOrderedProof(ordered, orderedKeyOf(key), { top, hash }) ?? hashed;
}
