import { RESERVED } from "../service/storage/entries.ts";
import type { Entry } from "../state-tree/entries.ts";
import type { TreeView } from "../state-tree/state-tree.ts";
import { encodeIndexEntry } from "./index-entry.ts";
import { STORE_LIMITS } from "./limits.ts";
import type { OrderedKeys } from "./ordered-keys.ts";

/**
 * Adds the keys of the next pages of the state to the index. Returns where the scan continues, or null at its
 * end. A key that is written meanwhile enters the index by that write, so no key is missed behind the scan.
 */
export function indexNextPages(tree: TreeView, index: OrderedKeys, from: Uint8Array): Uint8Array | null {
  const { indexStepPages, indexStepKeys } = STORE_LIMITS;
  const found: Entry[] = [];
  let position: Uint8Array | null = from;
  for (
    let pages = 0;
    position !== null && pages < indexStepPages && found.length < indexStepKeys;
    pages += 1
  ) {
    const page = tree.scan(position);
    found.push(...page.entries.filter(({ key }) => key[0] !== RESERVED));
    position = page.next;
  }
  for (const { key, value } of found) index.set(key, encodeIndexEntry(value, null), true);
  return position;
}
