import type { Hash } from "../../wire/value.ts";
import { Branch, type Child, charactersOf } from "../node.ts";
import { boundOfKey, SortedBranch } from "../sorted/sorted-branch.ts";
import { ORDERED_CELL } from "./ordered/branch-bytes.ts";
import { pathOf } from "./path.ts";
import { BRANCH_BITS, cellOf, orderedBoundOf } from "./trie-node.ts";

/** A place at which an entry may be: a `Child.bound`, and the key that the entry has in the page there. */
interface KeyPlace {
  readonly bound: string;
  readonly key: Uint8Array;
}

/** The places of a key below a trie's root with these children. While the state moves, there are two. */
export function placesInTrie(top: readonly Child[], key: Uint8Array, hash: Hash): KeyPlace[] {
  const places: KeyPlace[] = [];
  if (key[0] !== ORDERED_CELL) {
    const path = pathOf(key, hash(key));
    const cells = Array.from({ length: 2 * path.length }, (_, level) => cellOf(path, level * BRANCH_BITS));
    places.push({ bound: String.fromCharCode(...cells), key });
  } else if (top.at(-1)?.node instanceof Branch)
    places.push({ bound: orderedBoundOf(charactersOf(key.subarray(1))), key: key.subarray(1) });
  if (top[0]?.node instanceof SortedBranch) places.push({ bound: boundOfKey(key), key });
  return places;
}
