import { Reader } from "../wire/reader.ts";
import { Writer } from "../wire/writer.ts";
import { readChosenId, writeChosenId } from "./lease-id.ts";
import { type Revisions, readRevisions, writeRevisions } from "./results.ts";

const HAS_REVISIONS = 1;
const HAS_VALUE = 2;
const HAS_ETCD_REVISIONS = 4;
const HAS_CHOSEN_LEASE = 8;
const HAS_SIZE = 16;
const SIZE_BYTES = 4;
const REVISIONS_BYTES = 24;
const ETCD_REVISIONS_BYTES = 12;

/** The index's entry for a key. */
export interface IndexEntry {
  /** Null if the key was written before the store kept revisions. */
  readonly revisions: Revisions | null;
  /** Null if the key was written before the store kept a revision log. Its etcd revisions are then `revisions`. */
  readonly etcdRevisions: Revisions | null;
  /** A view of the key's value, if the index has a copy. */
  readonly copy: Uint8Array | undefined;
  /** The size of a value without a copy. Entries from before feature level 5 lack it. */
  readonly size: number | undefined;
}

/**
 * Encodes the index's entry for a key. The revisions are as in {@link IndexEntry}. A value up to
 * `copiedBytesMax` takes the place of its size.
 */
export function encodeIndexEntry(
  value: Uint8Array,
  revisions: Revisions | null,
  etcdRevisions: Revisions | null,
  copiedBytesMax: number = SIZE_BYTES,
): Uint8Array {
  const isCopied = value.length <= copiedBytesMax;
  const numberBytes =
    (revisions === null ? 0 : REVISIONS_BYTES) + (etcdRevisions === null ? 0 : ETCD_REVISIONS_BYTES);
  const out = Writer.pooled(1 + numberBytes + (isCopied ? value.length : SIZE_BYTES));
  const numberFlags =
    (revisions === null ? 0 : HAS_REVISIONS) | (etcdRevisions === null ? 0 : HAS_ETCD_REVISIONS);
  const chosenLease = etcdRevisions?.chosenLease;
  out.u8(
    numberFlags | (isCopied ? HAS_VALUE : HAS_SIZE) | (chosenLease === undefined ? 0 : HAS_CHOSEN_LEASE),
  );
  if (revisions !== null) writeRevisions(out, revisions);
  if (etcdRevisions !== null) out.u48(etcdRevisions.createRevision).u48(etcdRevisions.modRevision);
  if (chosenLease !== undefined) writeChosenId(out, chosenLease);
  if (isCopied) out.raw(value);
  else out.u32(value.length);
  return out.finish();
}

/** The inverse of {@link encodeIndexEntry}. */
export function decodeIndexEntry(bytes: Uint8Array): IndexEntry {
  const input = new Reader(bytes);
  const flags = input.u8();
  const revisions = (flags & HAS_REVISIONS) === 0 ? null : readRevisions(input);
  let etcdRevisions: Revisions | null =
    revisions === null || (flags & HAS_ETCD_REVISIONS) === 0
      ? null
      : { ...revisions, createRevision: input.u48(), modRevision: input.u48() };
  if ((flags & HAS_CHOSEN_LEASE) !== 0)
    etcdRevisions &&= { ...etcdRevisions, chosenLease: readChosenId(input) };
  return {
    revisions,
    etcdRevisions,
    size: (flags & HAS_SIZE) === 0 ? undefined : input.u32(),
    copy: (flags & HAS_VALUE) === 0 ? undefined : input.raw(input.remaining),
  };
}
