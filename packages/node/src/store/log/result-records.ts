// The format of the result log.
import { crc32 } from "node:zlib";
import type { SequenceNumber } from "@destiny/core/kernel/ids";
import { pooledBytes } from "@destiny/core/wire/pooled-bytes";
import { DecodeError, Reader } from "@destiny/core/wire/reader";
import { Writer } from "@destiny/core/wire/writer";

/** Checksums of the outcome of executing one entry of the order. */
export interface EntryResults {
  readonly seq: SequenceNumber;
  readonly entry: number;
  /** Checksum of the digest of the executed batch. */
  readonly batch: number;
  /** Checksum of each operation's result, in the order of execution. */
  readonly results: readonly number[];
  /** Checksum of the entry's writes, for a service whose state is a map. */
  readonly writes: number | null;
  /** Checksum of the whole state after the entry, for other services. Recorded for some entries only. */
  readonly state: number | null;
}

/** The length of a record's body without the results. */
const FIELDS_BYTES = 22;

/** Encodes each record as its length, its body and the body's CRC-32. */
export function encodeRecords(records: readonly EntryResults[]): Uint8Array {
  let length = 0;
  for (const { results } of records) length += 8 + FIELDS_BYTES + 4 * results.length;
  const bytes = pooledBytes(length);
  const out = new Writer(bytes);
  for (const { seq, entry, batch, results, writes, state } of records) {
    const start = out.u32(FIELDS_BYTES + 4 * results.length).length;
    out.u48(seq).u16(entry).u32(batch);
    for (const checksum of [writes, state]) out.u8(checksum === null ? 0 : 1).u32(checksum ?? 0);
    for (const result of results) out.u32(result);
    out.u32(crc32(bytes.subarray(start, out.length)));
  }
  return bytes;
}

/** All records up to the first one that is torn or damaged. */
export function* decodeRecords(bytes: Uint8Array): Generator<EntryResults> {
  const input = new Reader(bytes);
  try {
    while (input.remaining > 0) {
      const body = input.bytes(bytes.length);
      if (input.u32() !== crc32(body)) return;
      yield decodeBody(new Reader(body));
    }
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
  }
}

function decodeBody(input: Reader): EntryResults {
  const optional = (): number | null => {
    const isPresent = input.flag();
    const checksum = input.u32();
    return isPresent ? checksum : null;
  };
  const seq = input.u48();
  const entry = input.u16();
  const batch = input.u32();
  const writes = optional();
  const state = optional();
  const results: number[] = [];
  while (input.remaining > 0) results.push(input.u32());
  return { seq, entry, batch, results, writes, state };
}
