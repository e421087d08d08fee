// Feature level 9 keeps each ordered map as a tree of nodes. Once the state tree is sorted, steps move their entries
// into records, in the order of the records' keys. The store's header has the key up to which they have come, so each
// entry has one place.

import { compareBytes, joinBytes } from "../../kernel/bytes.ts";
import { RESERVED } from "../../service/storage/entries.ts";
import type { Entry } from "../../state-tree/entries.ts";
import { type Interval, NO_BYTES } from "../bytes.ts";
import { decodeIndexEntry, encodeIndexEntry } from "../index-entry.ts";
import { type OrderedKind, type OrderedMap, SortedRecords } from "../ordered-map.ts";
import { RecordKind, type Records, recordKey } from "../pending-writes.ts";
import { OrderedKeys } from "./ordered-keys.ts";

/** For each kind of record, in ascending order, the kind of the nodes that have its entries. */
const NODES = new Map<OrderedKind, RecordKind>([
  [RecordKind.KeyRevisions, RecordKind.IndexNode],
  [RecordKind.LeaseKey, RecordKind.LeaseKeysNode],
  [RecordKind.ListedLease, RecordKind.ListedLeasesNode],
  [RecordKind.Version, RecordKind.VersionNode],
]);
const STEP_ENTRIES = 2_048;
/** No key begins with more bytes ff than the six of a lease's id. */
const WHOLE_MAP: Interval = { start: NO_BYTES, end: new Uint8Array(7).fill(RESERVED) };

/** Opens a map of which only the records below the key `movedTo` have moved. */
export function openMovingMap(kind: OrderedKind, records: Records, movedTo: Uint8Array): OrderedMap {
  const [, movingKind = 0] = movedTo;
  if (kind < movingKind) return new SortedRecords(kind, records);
  const nodes = new OrderedKeys(records, NODES.get(kind) as RecordKind);
  if (kind > movingKind) return nodes;
  return new DividedMap(new SortedRecords(kind, records), movedTo.subarray(recordKey(kind).length), nodes);
}

/** Moves the next entries. Returns the new `movedTo`, or null if no node is left. */
export function moveEntries(recordsOf: (kind: OrderedKind) => Records): Uint8Array | null {
  let room = STEP_ENTRIES;
  for (const [kind, nodeKind] of NODES) {
    const records = recordsOf(kind);
    const nodes = new OrderedKeys(records, nodeKind);
    const entries = nodes.list(WHOLE_MAP, room).map(({ key, value }) => ({ key, value: value.slice() }));
    nodes.takeAll(entries.map(({ key }) => key));
    new SortedRecords(kind, records).addAll(
      kind === RecordKind.KeyRevisions ? entries.map(withoutCopy) : entries,
    );
    const last = entries[room - 1];
    if (last !== undefined) return recordKey(kind, joinBytes(last.key, [0]));
    nodes.erase();
    room -= entries.length;
  }
  return null;
}

function withoutCopy({ key, value }: Entry): Entry {
  const { copy, revisions, etcdRevisions } = decodeIndexEntry(value);
  return { key, value: copy === undefined ? value : encodeIndexEntry(copy, revisions, etcdRevisions) };
}

/** A map whose keys below a bound lie in one map, and whose other keys lie in another. */
class DividedMap implements OrderedMap {
  readonly #lower: OrderedMap;
  readonly #bound: Uint8Array;
  readonly #upper: OrderedMap;

  constructor(lower: OrderedMap, bound: Uint8Array, upper: OrderedMap) {
    this.#lower = lower;
    this.#bound = bound;
    this.#upper = upper;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#mapOf(key).get(key);
  }

  set(key: Uint8Array, value: Uint8Array): void {
    this.#mapOf(key).set(key, value);
  }

  addAll(entries: readonly Entry[]): void {
    for (const [map, own] of Map.groupBy(entries, ({ key }) => this.#mapOf(key))) map.addAll(own);
  }

  delete(key: Uint8Array): void {
    this.#mapOf(key).delete(key);
  }

  takeAll(keys: readonly Uint8Array[]): void {
    for (const [map, own] of Map.groupBy(keys, (key) => this.#mapOf(key))) map.takeAll(own);
  }

  list(interval: Interval, count: number, reverse = false): Entry[] {
    const maps = [
      ...(compareBytes(interval.start, this.#bound) < 0 ? [this.#lower] : []),
      ...(compareBytes(this.#bound, interval.end) < 0 ? [this.#upper] : []),
    ];
    let found: Entry[] = [];
    for (const map of reverse ? maps.reverse() : maps)
      if (found.length < count) found = found.concat(map.list(interval, count - found.length, reverse));
    return found;
  }

  #mapOf(key: Uint8Array): OrderedMap {
    return compareBytes(key, this.#bound) < 0 ? this.#lower : this.#upper;
  }
}
