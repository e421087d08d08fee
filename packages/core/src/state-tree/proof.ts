// A Merkle proof of the values of some keys, or of their absence, is the root and then the other nodes that a
// search of each key reads.
import { compareBytes } from "../kernel/bytes.ts";
import type { Digest } from "../kernel/ids.ts";
import { DecodeError } from "../wire/reader.ts";
import type { Hash } from "../wire/value.ts";
import type { HotNodes } from "./hot-nodes.ts";
import { placesInTrie } from "./level-9/places.ts";
import { Branch, type Child, childAt, type Node } from "./node.ts";
import { checkPage, entriesOfPage, rootFor } from "./node-formats.ts";
import { boundOfKey, SortedBranch } from "./sorted/sorted-branch.ts";

/** Gives a search the nodes that it reads. */
interface Source {
  readonly hash: Hash;
  bytesOf(node: Node): Uint8Array;
  childrenOf(branch: Branch, bound?: string): readonly Child[];
}

/** The value of each key, or undefined for an absent key. */
type Values = readonly (Uint8Array | undefined)[];

/** Names the keys that a proof has after its first ones, given their values and the encoded root. */
export type FurtherKeys = (values: Values, root: Uint8Array) => readonly Uint8Array[];

export interface Proven {
  readonly values: Values;
  readonly proof: readonly Uint8Array[];
}

/** The tree must be hashed. A key begins with the byte of its part. */
export function prove(
  nodes: HotNodes,
  root: Branch,
  keys: readonly Uint8Array[],
  further?: FurtherKeys,
): Proven {
  const proof: Uint8Array[] = [];
  const bytesOf = (node: Node): Uint8Array => proof[proof.push(nodes.peekVerified(node)) - 1] as Uint8Array;
  const childrenOf = (branch: Branch, bound?: string): Child[] => {
    bytesOf(branch);
    return nodes.peekChildren(branch, bound);
  };
  const search = searchOf(root, { hash: nodes.hash, bytesOf, childrenOf });
  return { values: valuesOf(keys, search, proof[0] as Uint8Array, further), proof };
}

/**
 * Verifies a proof against the digest `root`, and returns the value of each key, or undefined for an absent key.
 * Throws {@link DecodeError} if the proof is invalid.
 */
export function verifyProof(
  proof: readonly Uint8Array[],
  keys: readonly Uint8Array[],
  { root, hash }: { readonly root: Digest; readonly hash: Hash },
  further?: FurtherKeys,
): Values {
  const rest = proof.toReversed();
  const bytesOf = ({ digest }: Node): Uint8Array => {
    const bytes = rest.pop();
    if (bytes === undefined || hash(bytes) !== digest) throw new DecodeError("a proof of another tree");
    return bytes;
  };
  const top = rootFor(proof[0] ?? new Uint8Array(0));
  top.digest = root;
  const childrenOf = (branch: Branch, bound?: string): Child[] => branch.decode(bytesOf(branch), bound);
  const values = valuesOf(
    keys,
    searchOf(top, { hash, bytesOf, childrenOf }),
    proof[0] as Uint8Array,
    further,
  );
  if (rest.length > 0) throw new DecodeError("a proof with further nodes");
  return values;
}

type Search = (key: Uint8Array) => Uint8Array | undefined;

function valuesOf(
  keys: readonly Uint8Array[],
  search: Search,
  root: Uint8Array,
  further?: FurtherKeys,
): Values {
  const values = keys.map(search);
  return [...values, ...(further?.(values, root) ?? []).map(search)];
}

/** Reads the root, which all searches share. */
function searchOf(root: Branch, source: Source): Search {
  const top = source.childrenOf(root);
  return (key) => {
    const places =
      root instanceof SortedBranch ? [{ bound: boundOfKey(key), key }] : placesInTrie(top, key, source.hash);
    const values = places.map((place) => {
      let child = childAt(top, place.bound);
      while (child.node instanceof Branch)
        child = childAt(source.childrenOf(child.node, child.bound), place.bound);
      return valueIn(source.bytesOf(child.node), place.key);
    });
    return values.find((value) => value !== undefined);
  };
}

function valueIn(page: Uint8Array, key: Uint8Array): Uint8Array | undefined {
  checkPage(page);
  return [...entriesOfPage(page)].find((entry) => compareBytes(entry.key, key) === 0)?.value;
}
