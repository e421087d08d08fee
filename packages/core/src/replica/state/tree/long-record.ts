import type { Entries } from "../../../state-tree/state-tree.ts";
import { Writer } from "../../../wire/writer.ts";

/**
 * The first byte of the keys under which the record's pieces are stored. Keys of scheduled commands begin
 * with 1.
 */
const RECORD = 0;
const PIECE_BYTES = 65_536;

/** Stores a part's record in pieces that fit into a page. An empty record deletes all pieces. */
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

function keyOf(piece: number): Uint8Array {
  return Uint8Array.of(RECORD, piece >> 8, piece);
}
