import { present } from "../../kernel/invariant.ts";
import type { Entries } from "../../state-tree/state-tree.ts";
import { NOTHING } from "../../wire/messages.ts";
import { Reader } from "../../wire/reader.ts";
import { Writer } from "../../wire/writer.ts";

/** A record is split into entries of at most this size. */
const PIECE_BYTES = 65_536;
/** The short records among this many consecutive ones share an entry. */
const GROUP_RECORDS = 8;
const GROUPED_BYTES_MAX = 1_024;
/** The last byte of a group's key. No record has this many pieces. */
const GROUP = 0xff;

/**
 * The numbered records of the event log, as entries of the state tree. The tree places entries by their digests, so every new entry changes
 * a page of its own, which must be read, hashed and written. With `groups`, short records therefore share entries.
 */
export class EventRecords {
  readonly #entries: Entries;
  readonly #groups: boolean;

  constructor(entries: Entries, groups: boolean) {
    this.#entries = entries;
    this.#groups = groups;
  }

  /** Stores a record whose number is above all others. */
  add(number: number, record: Uint8Array): void {
    if (this.#groups && record.length <= GROUPED_BYTES_MAX) {
      const key = keyOfGroup(number);
      const group = this.#entries.get(key) ?? NOTHING;
      const out = Writer.pooled(group.length + 3 + record.length).raw(group);
      this.#entries.put(
        key,
        out
          .u8(number % GROUP_RECORDS)
          .u16(record.length)
          .raw(record)
          .finish(),
      );
      return;
    }
    for (let at = 0; at < record.length; at += PIECE_BYTES) {
      this.#entries.put(keyOf(number, at / PIECE_BYTES), record.subarray(at, at + PIECE_BYTES));
    }
  }

  /** The first piece of a stored record. The bytes are valid until the entries change. */
  start(number: number): Uint8Array {
    return this.#findInGroup(number)?.record ?? this.#piece(number, 0);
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
    const grouped = this.#findInGroup(number);
    if (grouped?.isLast === true) this.#entries.delete(keyOfGroup(number));
    if (grouped !== null) return;
    for (let at = 0; at < length; at += PIECE_BYTES) this.#entries.delete(keyOf(number, at / PIECE_BYTES));
  }

  /** Null for a long record, and for a record from before the log had groups. */
  #findInGroup(number: number): { readonly record: Uint8Array; readonly isLast: boolean } | null {
    const group = this.#groups ? this.#entries.get(keyOfGroup(number)) : undefined;
    for (const input = new Reader(group ?? NOTHING); input.remaining > 0; ) {
      const [place, record] = [input.u8(), input.raw(input.u16())];
      if (place === number % GROUP_RECORDS) return { record, isLast: input.remaining === 0 };
    }
    return null;
  }

  #piece(number: number, piece: number): Uint8Array {
    return present(this.#entries.get(keyOf(number, piece)), "an event that the log stores");
  }
}

function keyOf(number: number, piece: number): Uint8Array {
  return new Writer(7).u48(number).u8(piece).finish();
}

function keyOfGroup(number: number): Uint8Array {
  return keyOf(Math.floor(number / GROUP_RECORDS), GROUP);
}
