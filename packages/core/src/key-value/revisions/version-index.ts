import { compareBytes, joinBytes } from "../../kernel/bytes.ts";
import { RESERVED } from "../../service/storage/entries.ts";
import type { Entry } from "../../state-tree/entries.ts";
import { Reader } from "../../wire/reader.ts";
import { Writer } from "../../wire/writer.ts";
import type { Interval } from "../bytes.ts";
import type { OrderedMap } from "../ordered-map.ts";
import type { PastChange, Position } from "./revision-records.ts";

/** An entry's key ends with a zero, the revision and the number. */
const SUFFIX_BYTES = 13;
const BATCH_ENTRIES = 64;

/** Where a change is stored. */
export interface Place {
  readonly chunk: number;
  readonly offset: number;
}

/** A key, and the place of its first indexed change after some position, if there is such a change. */
export interface IndexedKey {
  readonly key: Uint8Array;
  readonly place: Place | undefined;
}

/**
 * Some of the revision log's changes in the order of their keys, and for each key in the order of time
 * (docs/design.md#revisions).
 */
export class VersionIndex {
  readonly #tree: OrderedMap;
  readonly #added: Entry[] = [];

  constructor(tree: OrderedMap) {
    this.#tree = tree;
  }

  /** Notes a change, which enters the index at {@link flush}. */
  add(change: PastChange, { chunk, offset }: Place): void {
    const value = new Writer(10).u48(chunk).u32(offset).finish();
    this.#added.push({ key: entryKeyOf(change.key, change), value });
  }

  flush(): void {
    this.#tree.addAll(this.#added.splice(0));
  }

  delete(changes: readonly PastChange[]): void {
    this.#tree.takeAll(changes.map((change) => entryKeyOf(change.key, change)));
  }

  /** The keys of an interval that have indexed changes, in ascending order. */
  *keysAfter(interval: Interval, { revision, number }: Position): Generator<IndexedKey> {
    const seek = this.#seeker(boundOf(interval.end));
    for (let entry = seek(boundOf(interval.start)); entry !== undefined;) {
      const shifted = entry.key.subarray(0, -SUFFIX_BYTES);
      const key = shifted.map((byte) => byte - 1);
      const end = joinBytes(shifted, [1]);
      const next = seek(entryKeyOf(key, { revision, number: number + 1 }));
      const input = next && compareBytes(next.key, end) < 0 ? new Reader(next.value) : undefined;
      yield { key, place: input && { chunk: input.u48(), offset: input.u32() } };
      entry = seek(end);
    }
  }

  /** Returns a function that finds the first entry from `start` on. Its arguments must ascend. */
  #seeker(end: Uint8Array): (start: Uint8Array) => Entry | undefined {
    let batch: Entry[] = [];
    let at = 0;
    let hasMore = true;
    return (start) => {
      while (at < batch.length && compareBytes((batch[at] as Entry).key, start) < 0) at += 1;
      if (at === batch.length && hasMore) {
        batch = this.#tree.list({ start, end }, BATCH_ENTRIES);
        at = 0;
        hasMore = batch.length === BATCH_ENTRIES;
      }
      return batch[at];
    };
  }
}

/**
 * No stored key has the byte ff, so each byte is raised by one, and a zero ends the key. The numbers are
 * big-endian.
 */
function entryKeyOf(key: Uint8Array, { revision, number }: Position): Uint8Array {
  const bytes = new Uint8Array(key.length + SUFFIX_BYTES);
  for (let i = 0; i < key.length; i += 1) bytes[i] = (key[i] as number) + 1;
  bytes.set(new Writer(12).u48(number).u48(revision).finish().reverse(), key.length + 1);
  return bytes;
}

/** A bound may have the byte ff. It becomes ff ff, which is above the raised escapes fe 00 and fe 01. */
function boundOf(bound: Uint8Array): Uint8Array {
  const at = bound.indexOf(RESERVED);
  const shifted = bound.map((byte) => byte + 1);
  return at < 0 ? shifted : joinBytes(shifted.subarray(0, at), [RESERVED, RESERVED]);
}
