import type { ReplicaId } from "../../kernel/ids.ts";
import type { Entries } from "../../state-tree/state-tree.ts";
import type { Reader } from "../../wire/reader.ts";
import { Writer } from "../../wire/writer.ts";

/**
 * The first byte of the keys under which the record's pieces are stored. Keys of scheduled commands begin
 * with 1.
 */
const RECORD = 0;
const PIECE_BYTES = 65_536;

/**
 * Stores the encoded state of the agreed time (the round and the deferred requests), in pieces that fit into
 * a page.
 */
export function writeRecord(entries: Entries, record: Uint8Array): void {
  let piece = 0;
  for (; piece * PIECE_BYTES < record.length; piece += 1)
    entries.put(keyOf(piece), record.subarray(piece * PIECE_BYTES, (piece + 1) * PIECE_BYTES));
  while (entries.delete(keyOf(piece))) piece += 1;
}

/** Reassembles the record that {@link writeRecord} has stored; null if there is none. */
export function readRecord(entries: Entries): Uint8Array | null {
  const out = new Writer(256);
  for (let piece = 0; ; piece += 1) {
    const bytes = entries.get(keyOf(piece));
    if (bytes === undefined) return piece === 0 ? null : out.finish();
    out.raw(bytes);
  }
}

/** Writes a number for each of some replicas, in the order of their ids. */
export function writeByReplica(out: Writer, values: ReadonlyMap<ReplicaId, number>): void {
  out.u16(values.size);
  for (const [replica, value] of [...values].sort(([a], [b]) => a - b)) out.u16(replica).u48(value);
}

/** Replaces `values` by what {@link writeByReplica} has written. */
export function readByReplica(input: Reader, values: Map<ReplicaId, number>): void {
  values.clear();
  for (let left = input.u16(); left > 0; left -= 1) values.set(input.u16(), input.u48());
}

/** Writes a sign and 48 bits. */
export function writeSigned(out: Writer, value: number): void {
  out.u8(Number(value < 0)).u48(Math.abs(value));
}

/** Reads what {@link writeSigned} has written. */
export function readSigned(input: Reader): number {
  return input.u8() === 1 ? -input.u48() : input.u48();
}

function keyOf(piece: number): Uint8Array {
  return Uint8Array.of(RECORD, piece >> 8, piece);
}
