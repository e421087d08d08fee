// The keys of an entry in an index that is declared with `keys`. They are stored as one text, in the place of a usual
// index's key: the sorted keys, each after a space. So whatever only compares or copies keys treats both kinds alike.
import { keyOfText } from "../../state-tree/text-keys.ts";
import type { ByteRange } from "../../wire/byte-ranges.ts";
import { countSize } from "../values/function-guard.ts";
import { SIZE_STEPS } from "../values/work.ts";
import type { KeySet } from "./changes.ts";
import { encodeIndexKey, rowOf } from "./index-key.ts";
import { PART_END } from "./key-bytes.ts";
import { COLLECTION_LIMITS } from "./limits.ts";
import type { StoredEntry } from "./stored-entry.ts";

/** No key begins with a space, and each ends with its only space that another can follow. */
const MARK = " ";

/** Encodes what a `keys` function has returned; undefined if that has no key. Throws an error that names the cause. */
export function encodeKeyList(given: unknown): string | undefined {
  const { keysOfEntryMax, keyListBytesMax } = COLLECTION_LIMITS;
  if (!Array.isArray(given))
    throw new Error(`keys must return a list of keys, not a value of the type ${typeof given}`);
  const keys = new Set<string>();
  for (const key of given) {
    countSize(SIZE_STEPS.item);
    if (key !== undefined && key !== null) keys.add(encodeIndexKey(key));
    if (keys.size > keysOfEntryMax)
      throw new Error(
        `an entry may have ${keysOfEntryMax} different keys in an index, and this one has more`,
      );
  }
  if (keys.size === 0) return undefined;
  const list = MARK + [...keys].sort().join(MARK);
  const { length } = keyOfText(list);
  if (length > keyListBytesMax)
    throw new Error(`the keys of an entry in an index have ${length} bytes, and may have ${keyListBytesMax}`);
  return list;
}

export function isKeyList(stored: string | undefined): boolean {
  return stored?.[0] === MARK;
}

/** As {@link isKeyList}, for the bytes in a row's header. */
export function holdsKeyList(stored: ByteRange | undefined): boolean {
  return stored !== undefined && stored.bytes[stored.start] === PART_END;
}

/** The number of keys in the bytes of a list. */
export function keyCountIn({ bytes, start, end }: ByteRange): number {
  let count = 1;
  for (let at = start + 1; at < end; at += 1)
    if (bytes[at] === PART_END && bytes[at - 1] === PART_END) count += 1;
  return count;
}

/** The encoded keys of an entry in an index of either kind, in ascending order. */
export function keysOfEntry(stored: string | undefined): string[] {
  if (stored === undefined) return [];
  if (!isKeyList(stored)) return [stored];
  return stored
    .slice(1, -1)
    .split(MARK + MARK)
    .map((key) => key + MARK);
}

/** The number of keys in all lists of an entry. */
export function listedKeyCount({ indexKeys }: StoredEntry): number {
  let count = 0;
  for (const stored of indexKeys.values()) if (isKeyList(stored)) count += keysOfEntry(stored).length;
  return count;
}

/** How a write changes what an entry has in one index. */
interface ListChange {
  readonly key: string;
  readonly from: string | undefined;
  readonly to: string | undefined;
  readonly amounts: string;
}

/**
 * Writes the rows that differ, where at least one side is a list. The rows of a list have no amounts, so a change of a
 * summed field touches none of them. One side is a single key only if a program's index was edited without a rebuild.
 */
export function replaceListedRows(rows: KeySet, { key, from, to, amounts }: ListChange): void {
  if (from === to) return;
  const removed = new Set(keysOfEntry(from));
  const areLists = isKeyList(from) && isKeyList(to);
  const added = keysOfEntry(to).filter((each) => !(areLists && removed.delete(each)));
  for (const each of removed) rows.remove(rowOf(each, key));
  for (const each of added) rows.add(rowOf(each, key), isKeyList(to) ? "" : amounts);
}
