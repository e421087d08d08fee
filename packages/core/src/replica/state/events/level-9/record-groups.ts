import { present } from "../../../../kernel/invariant.ts";
import type { Entries } from "../../../../state-tree/state-tree.ts";
import { NOTHING } from "../../../../wire/peers/messages.ts";
import { Writer } from "../../../../wire/writer.ts";

/** A record is split into entries of at most this size. */
const PIECE_BYTES = 65_536;
/** The short records among this many consecutive ones share an entry. */
const GROUP_RECORDS = 32;
const GROUPED_BYTES_MAX = 1_024;
/** In a group, a record follows its place (8 bits) and its length (16 bits). */
const HEAD_BYTES = 3;
/** The last byte of a group's key. No record has this many pieces. */
const GROUP = 0xff;

/**
 * Numbered records as level 9 stores them. Short records share entries, and a group is written when the next
 * group begins or at `flush`.
 */
export class RecordGroups {
  readonly #entries: Omit<Entries, "entries">;
  /** The newest short records, which are not yet in the entries. All belong to one group. */
  #buffered: { readonly number: number; readonly record: Uint8Array }[] = [];

  constructor(entries: Omit<Entries, "entries">) {
    this.#entries = entries;
  }

  /** Stores a record whose number is above all others. The record must not change afterwards. */
  add(number: number, record: Uint8Array): void {
    if (record.length <= GROUPED_BYTES_MAX) {
      if (!this.#isInBufferedGroup(number)) this.flush();
      this.#buffered.push({ number, record });
      return;
    }
    for (let at = 0; at < record.length; at += PIECE_BYTES) {
      this.#entries.put(keyOf(number, at / PIECE_BYTES), record.subarray(at, at + PIECE_BYTES));
    }
  }

  /** Writes the buffered records to the entries. */
  flush(): void {
    const [first] = this.#buffered;
    if (first === undefined) return;
    const key = keyOfGroup(first.number);
    const group = this.#entries.get(key) ?? NOTHING;
    const bytes = this.#buffered.reduce((sum, { record }) => sum + HEAD_BYTES + record.length, group.length);
    const out = Writer.pooled(bytes).raw(group);
    for (const { number, record } of this.#buffered) {
      out.u8(number % GROUP_RECORDS);
      out.u16(record.length).raw(record);
    }
    this.#entries.put(key, out.finish());
    this.#buffered = [];
  }

  /** The first piece of a stored record. The bytes are valid until the entries change. */
  start(number: number): Uint8Array {
    const buffered = this.#buffered.find((each) => each.number === number);
    return buffered?.record ?? this.#findInGroup(number)?.record ?? this.#piece(number, 0);
  }

  /** A stored record of this length, whose first piece is `start`. */
  whole(number: number, start: Uint8Array, length: number): Uint8Array {
    if (start.length === length) return start;
    const out = new Writer(length).raw(start);
    for (let piece = 1; out.length < length; piece += 1) out.raw(this.#piece(number, piece));
    return out.finish();
  }

  /** Deletes the oldest record, which has this length. A group is deleted with its last record. */
  deleteOldest(number: number, length: number): void {
    if (this.#isInBufferedGroup(number)) this.flush();
    const grouped = this.#findInGroup(number);
    if (grouped?.isLast === true) this.#entries.delete(keyOfGroup(number));
    if (grouped !== null) return;
    for (let at = 0; at < length; at += PIECE_BYTES) this.#entries.delete(keyOf(number, at / PIECE_BYTES));
  }

  /** Removes the deleted records that still share a group with the record `first`, the oldest that is stored. */
  eraseBefore(first: number): void {
    this.flush();
    const group = this.#entries.get(keyOfGroup(first)) ?? NOTHING;
    let at = 0;
    while (at < group.length && (group[at] as number) < first % GROUP_RECORDS) at = endOfRecord(group, at);
    if (at > 0) this.#entries.put(keyOfGroup(first), new Uint8Array(group.subarray(at)));
  }

  #isInBufferedGroup(number: number): boolean {
    const [first] = this.#buffered;
    return first !== undefined && groupOf(first.number) === groupOf(number);
  }

  /** Null for a long record, and for a single record from before feature level 4. */
  #findInGroup(number: number): { readonly record: Uint8Array; readonly isLast: boolean } | null {
    const group = this.#entries.get(keyOfGroup(number)) ?? NOTHING;
    for (let at = 0; at < group.length;) {
      const end = endOfRecord(group, at);
      if (group[at] === number % GROUP_RECORDS)
        return { record: group.subarray(at + HEAD_BYTES, end), isLast: end === group.length };
      at = end;
    }
    return null;
  }

  #piece(number: number, piece: number): Uint8Array {
    return present(this.#entries.get(keyOf(number, piece)), "an event that the log stores");
  }
}

function endOfRecord(group: Uint8Array, at: number): number {
  return at + HEAD_BYTES + ((group[at + 1] as number) | ((group[at + 2] as number) << 8));
}

function keyOf(number: number, piece: number): Uint8Array {
  return new Writer(7).u48(number).u8(piece).finish();
}

function keyOfGroup(number: number): Uint8Array {
  return keyOf(groupOf(number), GROUP);
}

function groupOf(number: number): number {
  return Math.floor(number / GROUP_RECORDS);
}
