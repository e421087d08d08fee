import { crc32 } from "node:zlib";
import type { Digest } from "@destiny/core/kernel/ids";
import { pooledBytes } from "@destiny/core/wire/pooled-bytes";
import { DecodeError, Reader } from "@destiny/core/wire/reader";
import type { Counter } from "@destiny/core/wire/statement";
import { Writer } from "@destiny/core/wire/writer";
import { BINDING_BYTES, type Binding, readBinding, writeBinding } from "../counters/binding.ts";
import type { CounterEntry } from "../counters/request.ts";
import type { KeptRecord } from "./kept-records.ts";
import { CONTENT_MARKER, checksumOf, contentSlots, encodeContent } from "./record-content.ts";

/** Bytes of a record. A power of two below a disk sector, so that no record lies in two sectors. */
export const RECORD_BYTES = 128;
/** Bytes of the header: one sector. */
export const HEADER_BYTES = 512;

const HEADER_BODY_BYTES = 49;
const MAGIC = 0x4453_474a;
/**
 * Format 1 is the same without kept records. Every start writes a new file, in this format until the signer
 * advances.
 */
const FORMAT = 2;
/**
 * The header of this format also has a binding. Earlier versions refuse it, because they would sign for the
 * epoch of the key file.
 */
const BOUND_FORMAT = 3;
const FORMAT_AT = 4;
const FORMATS_READ: readonly number[] = [1, FORMAT, BOUND_FORMAT];
/** Last byte of every record: while it is zero, the record was never completely written. */
const MARKER = 0xd5;
const KINDS = ["independent", "continuing"] as const;
/** The value of the kind byte that marks the head of a kept record. */
const KEPT = 0x80;

/** First sector of a journal file. */
export interface JournalHeader {
  /** Incremented each time a new file replaces the journal. It is not the epoch of the cluster. */
  readonly epoch: number;
  /** A digest of the identity of the signer that owns the journal. */
  readonly owner: Digest;
  /** Number of slots in the initial snapshot. All were durable before the file was renamed into place. */
  readonly snapshot: number;
  /** Replaces the binding of the key file, once the signer has advanced. */
  readonly binding?: Binding | undefined;
}

/** The position of a record. The record stores it, so that a copy at another position is rejected. */
export interface RecordPlace {
  readonly epoch: number;
  readonly index: number;
  /** Index of the first record that became durable together with this one. */
  readonly group: number;
}

/** The head of a kept record. Its bytes are in the slots that follow. */
export interface KeptHead extends Omit<KeptRecord, "bytes"> {
  readonly length: number;
  readonly checksum: number;
}

/**
 * The decoded state of one slot of the file. `incomplete` is a partly written record, `kept` is the head of a
 * kept record, and `content` is a later slot of a kept record.
 */
export type Slot =
  | { readonly state: "blank" | "incomplete" | "corrupt" | "content" }
  | { readonly state: "valid"; readonly group: number; readonly entry: CounterEntry }
  | { readonly state: "kept"; readonly group: number; readonly head: KeptHead };

/** The header, to be put at the start of the file. */
export function encodeHeader(header: JournalHeader): Uint8Array {
  const { epoch, owner, snapshot, binding } = header;
  const body = new Writer(HEADER_BYTES).u32(MAGIC).u8(binding === undefined ? FORMAT : BOUND_FORMAT);
  body.u48(epoch).digest(owner).u48(snapshot);
  if (binding !== undefined) writeBinding(body, binding);
  return withChecksum(body.finish());
}

/** Throws `DecodeError` if the file does not start with a header. */
export function decodeHeader(file: Uint8Array): JournalHeader {
  if (file.length < HEADER_BYTES) throw new DecodeError("ends within the header");
  const isBound = file[FORMAT_AT] === BOUND_FORMAT;
  const length = HEADER_BODY_BYTES + (isBound ? BINDING_BYTES : 0) + CRC_BYTES;
  const input = new Reader(checked(file.subarray(0, length)));
  if (input.u32() !== MAGIC || !FORMATS_READ.includes(input.u8()))
    throw new DecodeError("not a signer's journal of this format");
  const header = { epoch: input.u48(), owner: input.digest(), snapshot: input.u48() };
  return isBound ? { ...header, binding: readBinding(input) } : header;
}

/** One record, {@link RECORD_BYTES} long. */
export function encodeRecord(place: RecordPlace, entry: CounterEntry): Uint8Array {
  const record = pooledBytes(RECORD_BYTES);
  const body = new Writer(record).u48(place.epoch).u48(place.index).u48(place.group);
  body.u8(KINDS.indexOf(entry.kind)).u16(entry.instance).u8(entry.counter);
  body
    .u48(entry.value.view)
    .u48(entry.value.seq)
    .u48(entry.old.view)
    .u48(entry.old.seq)
    .digest(entry.message);
  return withTrailer(record);
}

/** Slots that a kept record takes. */
export function slotsOfKept({ length }: Pick<KeptHead, "length">): number {
  return 1 + contentSlots(length);
}

/** A kept record: its head, and the slots with its bytes. A mark has only the head. */
export function encodeKept(place: RecordPlace, record: KeptRecord): Uint8Array {
  const { run, position, bytes } = record;
  const slots = pooledBytes(slotsOfKept(bytes) * RECORD_BYTES);
  const body = new Writer(slots).u48(place.epoch).u48(place.index).u48(place.group);
  body.u8(KEPT).u48(run).u48(position).u32(bytes.length).u32(checksumOf(bytes));
  encodeContent(bytes, slots.subarray(RECORD_BYTES));
  return withTrailer(slots);
}

/** Ends the first slot with its checksum and its marker. */
function withTrailer(slots: Uint8Array): Uint8Array {
  const end = RECORD_BYTES - 1 - CRC_BYTES;
  new Writer(slots.subarray(end)).u32(crc32(slots.subarray(0, end))).u8(MARKER);
  return slots;
}

/** Decodes one slot. A record that names another epoch or index than `place` is corrupt. */
export function decodeRecord(slot: Uint8Array, place: Omit<RecordPlace, "group">): Slot {
  const marker = slot[RECORD_BYTES - 1];
  if (marker === 0) return { state: slot.every((byte) => byte === 0) ? "blank" : "incomplete" };
  if (marker === CONTENT_MARKER) return { state: "content" };
  if (marker !== MARKER) return { state: "corrupt" };
  try {
    return readRecord(new Reader(checked(slot.subarray(0, RECORD_BYTES - 1))), place);
  } catch (error) {
    if (error instanceof DecodeError) return { state: "corrupt" };
    throw error;
  }
}

function readRecord(input: Reader, place: Omit<RecordPlace, "group">): Slot {
  if (input.u48() !== place.epoch || input.u48() !== place.index)
    throw new DecodeError("a record of another place");
  const group = input.u48();
  const code = input.u8();
  if (code === KEPT) {
    const head = { run: input.u48(), position: input.u48(), length: input.u32(), checksum: input.u32() };
    return { state: "kept", group, head };
  }
  const kind = KINDS[code];
  if (kind === undefined) throw new DecodeError("a record of unknown kind");
  const at = { kind, instance: input.u16(), counter: input.u8() as Counter };
  const value = { view: input.u48(), seq: input.u48() };
  const old = { view: input.u48(), seq: input.u48() };
  return { state: "valid", group, entry: { ...at, value, old, message: input.digest() } };
}

const CRC_BYTES = 4;

/** Appends a CRC-32, which detects accidental corruption but not tampering. */
export function withChecksum(bytes: Uint8Array): Uint8Array {
  return Writer.pooled(bytes.length + CRC_BYTES)
    .raw(bytes)
    .u32(crc32(bytes))
    .finish();
}

/** Verifies and strips the trailing CRC-32. Throws `DecodeError` on a mismatch. */
export function checked(checksummed: Uint8Array): Uint8Array {
  const length = checksummed.length - CRC_BYTES;
  const view = new DataView(checksummed.buffer, checksummed.byteOffset, checksummed.length);
  const bytes = checksummed.subarray(0, length);
  if (view.getUint32(length, true) !== crc32(bytes)) throw new DecodeError("a checksum does not match");
  return bytes;
}
