import { DIGEST_BYTES, type Digest } from "../kernel/ids.ts";
import { invariant, violated } from "../kernel/invariant.ts";
import type { Hash } from "./value.ts";

/** Tags for domain separation: a leaf cannot be confused with an inner node or with another kind of leaf. */
export const Leaf = {
  Node: 0,
  Request: 1,
  Result: 2,
  Page: 3,
  TreePage: 4,
  TreeBranch: 5,
  SessionRequest: 6,
  OrderedBranch: 7,
  SortedPage: 8,
  SortedBranch: 9,
  JoinedRequest: 10,
} as const;

/** The maximum length of a Merkle path, which suffices for 2^32 leaves. */
export const PATH_MAX = 32;

/** Scratch buffer for the bytes of an inner node, reused for every hash. */
const NODE: Uint8Array = new Uint8Array(1 + 2 * DIGEST_BYTES).fill(Leaf.Node);

/**
 * The Merkle root of the leaves. An unpaired node at the end of a level moves up unchanged. The root of no
 * leaves is the hash of no bytes.
 */
export function merkleRoot(leaves: readonly Digest[], hash: Hash): Digest {
  if (leaves.length === 0) return hash(new Uint8Array(0));
  let level = leaves;
  while (level.length > 1) level = parents(level, hash);
  return level[0] as Digest;
}

/** A Merkle tree that keeps all its levels, so that many paths can be read without hashing again. */
export class MerkleTree {
  readonly #levels: (readonly Digest[])[];

  constructor(leaves: readonly Digest[], hash: Hash) {
    invariant(leaves.length > 0, "a Merkle tree must have at least one leaf");
    this.#levels = [leaves];
    for (let level = leaves; level.length > 1;) {
      level = parents(level, hash);
      this.#levels.push(level);
    }
  }

  get root(): Digest {
    return this.#levels[this.#levels.length - 1]?.[0] as Digest;
  }

  /** The siblings on the way from a leaf, or from a node of a higher level, to the root, bottom first. */
  path(index: number, height = 0): Digest[] {
    const first = Math.min(height, this.#levels.length - 1);
    invariant(index >= 0 && index < (this.#levels[first]?.length ?? 0), "a path starts at a node");
    const path: Digest[] = [];
    let at = index;
    for (let above = first; above < this.#levels.length; above += 1) {
      const level = this.#levels[above] as readonly Digest[];
      const sibling = level.length > 1 ? level[at ^ 1] : undefined;
      if (sibling !== undefined) path.push(sibling);
      at >>>= 1;
    }
    return path;
  }
}

/**
 * The root that a leaf at `index` of `count` leaves leads to along a path, or null if the path does not fit.
 */
export function rootFromPath(
  leaf: Digest,
  place: { readonly index: number; readonly count: number },
  path: readonly Digest[],
  hash: Hash,
): Digest | null {
  if (place.index < 0 || place.index >= place.count) return null;
  let digest = leaf;
  let used = 0;
  let at = place.index;
  for (let width = place.count; width > 1; width = (width + 1) >>> 1) {
    if ((at ^ 1) < width) {
      const sibling = path[used];
      if (sibling === undefined) return null;
      used += 1;
      digest = at % 2 === 0 ? node(digest, sibling, hash) : node(sibling, digest, hash);
    }
    at >>>= 1;
  }
  return used === path.length ? digest : null;
}

function parents(level: readonly Digest[], hash: Hash): Digest[] {
  const above: Digest[] = [];
  for (let i = 0; i + 1 < level.length; i += 2) {
    const left = level[i] as Digest;
    const right = level[i + 1] as Digest;
    // Results are often identical, and an identical pair of children need not be hashed again.
    const isRepeated = i > 0 && left === level[i - 2] && right === level[i - 1];
    above.push(isRepeated ? (above[above.length - 1] as Digest) : node(left, right, hash));
  }
  if (level.length % 2 === 1) above.push(level[level.length - 1] as Digest);
  return above;
}

function node(left: Digest, right: Digest, hash: Hash): Digest {
  if (left.length !== DIGEST_BYTES || right.length !== DIGEST_BYTES) violated("a digest has 32 bytes");
  for (let i = 0; i < DIGEST_BYTES; i += 1) {
    NODE[1 + i] = left.charCodeAt(i);
    NODE[1 + DIGEST_BYTES + i] = right.charCodeAt(i);
  }
  return hash(NODE);
}
