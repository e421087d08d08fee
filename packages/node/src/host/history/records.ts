import { DIGEST_BYTES, type Digest, type SequenceNumber } from "@destiny/core/kernel/ids";
import type { Delivery } from "@destiny/core/ordering/orderer";
import { ASSIGNMENT } from "@destiny/core/wire/peers/assignments";
import type { AssignRequest } from "@destiny/core/wire/peers/messages";
import { DecodeError, Reader } from "@destiny/core/wire/reader";
import { Value } from "@destiny/core/wire/value";
import { Writer } from "@destiny/core/wire/writer";
import { frameOf, frameWith } from "../../store/audit/frame.ts";
import { CHECKPOINT_KIND } from "../../store/audit/segments.ts";

const RecordKind = { Genesis: 0, Entry: 1, Assignment: 2, Checkpoint: CHECKPOINT_KIND } as const;
/** The buffer size for the fixed-length fields of any record. */
const FIELDS_BYTES = 120;

/** The only record of slot 0. */
export interface GenesisRecord {
  readonly type: "genesis";
  readonly seq: SequenceNumber;
  /** Whether a client's commands count only in entries of its coordinator. */
  readonly isPartitioned: boolean;
  /** The bytes whose digest is the cluster's identity. */
  readonly identity: Uint8Array;
}

/** An executed entry. */
export interface EntryRecord extends Delivery {
  readonly type: "entry";
  /** The root of the entry's results; null if it has none. */
  readonly root: Digest | null;
  /**
   * Two bytes of checksum for each result. Only the root proves the results: the checksums show which one
   * differs.
   */
  readonly checksums: Uint8Array;
}

/** A checkpoint after a slot. */
export interface CheckpointRecord {
  readonly type: "checkpoint";
  readonly seq: SequenceNumber;
  readonly part: Uint8Array;
  readonly root: Digest;
}

/**
 * One step of a cluster's history. The records are equal at all correct replicas, and have the same form
 * under every protocol.
 */
export type HistoryRecord =
  | GenesisRecord
  | EntryRecord
  | { readonly type: "assignment"; readonly seq: SequenceNumber; readonly request: AssignRequest }
  | CheckpointRecord;

/** The low 16 bits of each result's CRC-32, in the form in which an entry's record stores them. */
export function shortChecksumsOf(checksums: readonly number[]): Uint8Array {
  const bytes = new Uint8Array(2 * checksums.length);
  for (let index = 0; index < checksums.length; index += 1) {
    const checksum = checksums[index] as number;
    bytes[2 * index] = checksum;
    bytes[2 * index + 1] = checksum >>> 8;
  }
  return bytes;
}

/** Encodes a record as a frame, in parts. A batch is not copied. */
export function encodeRecord(record: HistoryRecord): Uint8Array[] {
  const out = new Writer(FIELDS_BYTES).u48(record.seq);
  switch (record.type) {
    case "genesis":
      return frameOf(out.u8(RecordKind.Genesis).u8(Number(record.isPartitioned)).finish(), record.identity);
    case "entry": {
      const { entry, coordinator, root, checksums, value } = record;
      out.u8(RecordKind.Entry).u16(entry).u16(coordinator);
      if (root === null) out.u8(0);
      else out.u8(1).digest(root);
      return frameWith(out.reserve(4 + checksums.length + DIGEST_BYTES).bytes(checksums), value);
    }
    case "assignment":
      ASSIGNMENT.write(record.request, out.u8(RecordKind.Assignment));
      return frameOf(out.finish());
    case "checkpoint":
      return frameOf(out.u8(RecordKind.Checkpoint).digest(record.root).finish(), record.part);
  }
}

/** Decodes the body of a record's frame. Throws `DecodeError`. */
export function decodeRecord(body: Uint8Array): HistoryRecord {
  const input = new Reader(body);
  const seq = input.u48();
  // A copy, because a service may keep views of its commands, which would keep the whole page in memory.
  const rest = (): Uint8Array => input.raw(input.remaining).slice();
  switch (input.u8()) {
    case RecordKind.Genesis:
      return { type: "genesis", seq, isPartitioned: input.flag(), identity: rest() };
    case RecordKind.Entry: {
      const entry = input.u16();
      const coordinator = input.u16();
      const root = input.flag() ? input.digest() : null;
      const checksums = input.bytes(body.length);
      const digest = input.digest(); // The frame has verified this digest of the batch.
      return {
        type: "entry",
        seq,
        entry,
        coordinator,
        root,
        checksums,
        value: Value.withDigest(rest(), digest),
      };
    }
    case RecordKind.Assignment:
      return { type: "assignment", seq, request: ASSIGNMENT.read(input) };
    case RecordKind.Checkpoint:
      return { type: "checkpoint", seq, root: input.digest(), part: rest() };
    default:
      throw new DecodeError("a record of an unknown kind");
  }
}

/** The slot of an encoded record of any kind, also of one that a later version has added. */
export function slotOfRecord(body: Uint8Array): SequenceNumber {
  return new Reader(body).u48();
}
