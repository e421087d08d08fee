import { RESERVED } from "../../service/storage/entries.ts";
import type { Entry } from "../../state-tree/entries.ts";
import type { TreeView } from "../../state-tree/state-tree.ts";
import type { Interval } from "../bytes.ts";
import { decodeIndexEntry, encodeIndexEntry, type IndexEntry } from "../index-entry.ts";
import type { Batch, KeyIndex, ListedKey } from "../key-index.ts";
import { STORE_LIMITS } from "../limits.ts";
import { RecordKind, type Records } from "../pending-writes.ts";
import type { Revisions } from "../results.ts";
import { OrderedKeys } from "./ordered-keys.ts";

/**
 * The index has a copy of each value up to this size. The state tree places keys by their digests, so without
 * the copy a range would read one page for each key, from the disk if the state is larger than the cache.
 */
const COPIED_BYTES_MAX = 128;

/**
 * The index of a store whose state tree has no order. It has all keys that were written since revisions were
 * turned on, and `extend` adds the older keys.
 */
export class BuiltIndex implements KeyIndex {
  scanPosition: Uint8Array | null;
  readonly #keys: OrderedKeys;
  readonly #tree: TreeView;

  constructor(records: Records, tree: TreeView, scanPosition: Uint8Array | null) {
    this.scanPosition = scanPosition;
    this.#keys = new OrderedKeys(records, RecordKind.IndexNode);
    this.#tree = tree;
  }

  /** A key that is written meanwhile enters the index by that write, so no key is missed behind the scan. */
  extend(): void {
    const { indexStepPages, indexStepKeys } = STORE_LIMITS;
    const found: Entry[] = [];
    for (
      let pages = 0;
      this.scanPosition !== null && pages < indexStepPages && found.length < indexStepKeys;
      pages += 1
    ) {
      const page = this.#tree.scan(this.scanPosition);
      found.push(...page.entries.filter(({ key }) => key[0] !== RESERVED));
      this.scanPosition = page.next;
    }
    for (const { key, value } of found)
      this.#keys.set(key, encodeIndexEntry(value, null, null, COPIED_BYTES_MAX), true);
  }

  get(key: Uint8Array): IndexEntry | undefined {
    const bytes = this.#keys.get(key);
    return bytes && decodeIndexEntry(bytes);
  }

  set(key: Uint8Array, value: Uint8Array, revisions: Revisions, etcdRevisions: Revisions | null): void {
    this.#keys.set(key, encodeIndexEntry(value, revisions, etcdRevisions, COPIED_BYTES_MAX));
  }

  delete(key: Uint8Array): void {
    this.#keys.delete(key);
  }

  takeAll(keys: readonly Uint8Array[], take: (key: Uint8Array, entry: IndexEntry) => boolean): void {
    this.#keys.takeAll(keys, (key, bytes) => take(key, decodeIndexEntry(bytes)));
  }

  list(interval: Interval, count: number, reverse: boolean): Batch<ListedKey> {
    const found = this.#keys.list(interval, count, reverse);
    return { keys: found.map(({ key, value }) => ({ key, entry: decodeIndexEntry(value) })), isCut: false };
  }

  counts(interval: Interval): Iterable<number> {
    return this.#keys.countByLeaf(interval);
  }
}
