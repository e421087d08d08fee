import { Reader } from "../../wire/reader.ts";
import { Writer } from "../../wire/writer.ts";
import { type Revisions, readRevisions, writeRevisions } from "./results.ts";

/**
 * The index has a copy of each value up to this size. The state tree places keys by their digests, so without the copy a range would read
 * one page for each key, from the disk if the state is larger than the cache.
 */
const COPIED_BYTES_MAX = 128;
const HAS_REVISIONS = 1;
const HAS_VALUE = 2;
const REVISIONS_BYTES = 24;

/**
 * Encodes the index's entry for a key. `revisions` is null if the key was written before the store kept
 * revisions.
 */
export function encodeIndexEntry(value: Uint8Array, revisions: Revisions | null): Uint8Array {
  const isCopied = value.length <= COPIED_BYTES_MAX;
  const out = new Writer(1 + (revisions === null ? 0 : REVISIONS_BYTES) + (isCopied ? value.length : 0));
  out.u8((revisions === null ? 0 : HAS_REVISIONS) | (isCopied ? HAS_VALUE : 0));
  if (revisions !== null) writeRevisions(out, revisions);
  return (isCopied ? out.raw(value) : out).finish();
}

/** The inverse of {@link encodeIndexEntry}. `copy` is a view of the key's value, if the index has a copy. */
export function decodeIndexEntry(bytes: Uint8Array): {
  revisions: Revisions | null;
  copy: Uint8Array | undefined;
} {
  const input = new Reader(bytes);
  const flags = input.u8();
  const revisions = (flags & HAS_REVISIONS) === 0 ? null : readRevisions(input);
  return { revisions, copy: (flags & HAS_VALUE) === 0 ? undefined : input.raw(input.remaining) };
}
