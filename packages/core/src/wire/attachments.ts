import type { Digest, ReplicaId } from "../kernel/ids.ts";
import { DecodeError, Reader } from "./reader.ts";
import { decodeUtf8, encodeUtf8 } from "./utf8.ts";
import type { Hash } from "./value.ts";
import { Writer } from "./writer.ts";

/** The first byte of an {@link Announcement}: `OperationKind.Announce`. */
export const ANNOUNCE_KIND = 14;
/** `OperationKind.Reserve`, which has the form of an announcement with another digest in place of the id. */
export const RESERVE_KIND = 15;
/** `OperationKind.Cancel`, which has the form of the announcement that it cancels. */
export const CANCEL_KIND = 16;

const LOCK_PREFIX = encodeUtf8("destiny attachment lock\n");
const COMMITMENT_PREFIX = encodeUtf8("destiny attachment commitment\n");

/** These limits decide results, so a change needs a feature level. */
export const ATTACHMENT_LIMITS = {
  /** 100 MiB, and 4 MiB for what sealing adds. */
  bytesMax: 109_051_904,
  typeLengthMax: 255,
  /** An upload expires unless a command takes it within this time after its announcement. */
  expiryMillis: 3_600_000,
  /** The uploads of one caller that no command has taken. An organisation may have 4 times as much, and all callers 64 times. */
  uploadsMax: 1_024,
  uploadBytesMax: 1_073_741_824,
  /** The cancellations and reservations of an organisation in an hour. All callers may have 16 times as many. */
  leftoversMax: 8_192,
  /** What the record of an attachment counts against quota and share, also after its erasure or expiry. So does a reservation. */
  recordBytes: 256,
} as const;

/** The reference to uploaded bytes, which commands take and the state keeps. */
export type Attachment = {
  /** The salted digest of the bytes, in 64 hexadecimal digits. */
  readonly attachment: string;
  readonly size: number;
  /** The media type that the uploader has stated, such as `application/pdf`. */
  readonly type: string;
};

/** Asks the replicas to accept the bytes with this id. A repetition only returns the {@link UploadStatus}. */
export interface Announcement {
  readonly id: Digest;
  readonly size: number;
  readonly type: string;
  /** Whether the uploader has said that the bytes are sealed, or that they are plain. */
  readonly statesKind?: boolean | undefined;
}

/** Precedes the type of an announcement that states its kind. No type has this character. */
const STATES_KIND = "\0";

/** Why a service with sealed attachments refuses an upload. */
export const KIND_NEEDED: string =
  "the service takes sealed attachments, so an upload must say which kind it is: give seal, or give plain if every " +
  "operator may read the file (plain: true, --plain or ?plain=true)";

/** The same from the replicas. Clients recognise the refusal by this text. */
export const KIND_REFUSAL: string = `${KIND_NEEDED}. A library that lacks the option plain must be updated`;

/** An attachment never returns to an earlier state of this list. */
const ATTACHMENT_STATES = ["announced", "available", "taken", "erased", "expired"] as const;
export type AttachmentState = (typeof ATTACHMENT_STATES)[number];

/** The result of an {@link Announcement}. */
export interface UploadStatus {
  readonly state: AttachmentState;
  /** The replicas that have reported the bytes, while the state is "announced". */
  readonly holders: readonly ReplicaId[];
}

/** The whole operation, with its kind. */
export function encodeAnnouncement(
  { id, size, type, statesKind }: Announcement,
  kind: number = ANNOUNCE_KIND,
): Uint8Array {
  return new Writer(96)
    .u8(kind)
    .digest(id)
    .u48(size)
    .raw(encodeUtf8(statesKind ? STATES_KIND + type : type))
    .finish();
}

/** Decodes an announcement, a reservation or a cancellation. Throws {@link DecodeError}. */
export function decodeAnnouncement(operation: Uint8Array): Announcement {
  const input = new Reader(operation.subarray(1));
  const name = { id: input.digest(), size: input.u48() };
  const type = decodeUtf8(input.raw(input.remaining));
  return type.startsWith(STATES_KIND)
    ? { ...name, type: type.slice(1), statesKind: true }
    : { ...name, type };
}

/** The digest that reserves an id, and does not show it. */
export function lockOf(id: Digest, hash: Hash): Digest {
  return hash(new Writer(64).raw(LOCK_PREFIX).digest(id).finish());
}

/** The digest that gives one caller a place in the order for a lock, and does not show the lock. */
export function commitmentOf(lock: Digest, caller: Digest, hash: Hash): Digest {
  return hash(new Writer(96).raw(COMMITMENT_PREFIX).digest(lock).digest(caller).finish());
}

/** Why replicas refuse an attachment of this size and type; null if they do not. */
export function flawOfUpload({ size, type }: Omit<Announcement, "id">): string | null {
  const { bytesMax, typeLengthMax } = ATTACHMENT_LIMITS;
  if (size > bytesMax) return `the attachment has ${size} bytes, and may have ${bytesMax}`;
  if (type.length <= typeLengthMax && /^[\w!#$&^.+-]+\/[\w!#$&^.+-]+( *;[ -~]*)?$/.test(type)) return null;
  return `the type of an attachment must be a media type of at most ${typeLengthMax} characters, such as application/pdf`;
}

export function encodeUploadStatus({ state, holders }: UploadStatus): Uint8Array {
  const out = new Writer(1 + 2 * holders.length).u8(ATTACHMENT_STATES.indexOf(state));
  for (const holder of holders) out.u16(holder);
  return out.finish();
}

/** Throws {@link DecodeError}. */
export function decodeUploadStatus(result: Uint8Array): UploadStatus {
  const input = new Reader(result);
  const state = ATTACHMENT_STATES[input.u8()];
  if (state === undefined) throw new DecodeError("an unknown state of an attachment");
  return { state, holders: Array.from({ length: Math.ceil(input.remaining / 2) }, () => input.u16()) };
}
