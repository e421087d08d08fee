import { WORK } from "../service/values/work.ts";
import type { Entry } from "../state-tree/entries.ts";
import type { Interval } from "./bytes.ts";
import { type RecordKind, type Records, recordKey } from "./pending-writes.ts";

/** The kinds of records that the store needs in the order of their names. */
export type OrderedKind = (typeof RecordKind)["KeyRevisions" | "LeaseKey" | "ListedLease" | "Version"];

/** A map in the order of its keys' bytes. What it returns is valid until the operation's commit. */
export interface OrderedMap {
  get(key: Uint8Array): Uint8Array | undefined;
  set(key: Uint8Array, value: Uint8Array): void;
  /** Adds entries whose keys are new. */
  addAll(entries: readonly Entry[]): void;
  delete(key: Uint8Array): void;
  /** Deletes keys that exist. Ascending neighbours cost least. */
  takeAll(keys: readonly Uint8Array[]): void;
  /** The first `count` entries of an interval, or with `reverse` the last ones in descending order. */
  list(interval: Interval, count: number, reverse?: boolean): Entry[];
}

/** Opens the map of a kind over some records. */
export type OpenMap = (kind: OrderedKind, records: Records) => OrderedMap;

/** The records of one kind, each of which is an entry of the sorted tree. */
export class SortedRecords implements OrderedMap {
  readonly #kind: OrderedKind;
  readonly #records: Records;

  constructor(kind: OrderedKind, records: Records) {
    this.#kind = kind;
    this.#records = records;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#records.get(recordKey(this.#kind, key));
  }

  set(key: Uint8Array, value: Uint8Array): void {
    this.#records.set(recordKey(this.#kind, key), value);
  }

  addAll(entries: readonly Entry[]): void {
    for (const { key, value } of entries) this.set(key, value);
  }

  delete(key: Uint8Array): void {
    this.#records.set(recordKey(this.#kind, key), undefined);
  }

  takeAll(keys: readonly Uint8Array[]): void {
    for (const key of keys) this.#records.set(recordKey(this.#kind, key), undefined, WORK.key);
  }

  list({ start, end }: Interval, count: number, reverse = false): Entry[] {
    const first = recordKey(this.#kind, start);
    const interval = { start: first, end: recordKey(this.#kind, end) };
    const next = this.#records.walk(interval, reverse, first.length - start.length);
    const found: Entry[] = [];
    while (found.length < count) {
      const entry = next();
      if (entry === undefined) break;
      found.push(entry);
    }
    return found;
  }
}
