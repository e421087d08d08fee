import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import { END_OF_SLOT, type OrderPosition } from "@destiny/core/replica/base/order-position";
import { DecodeError, Reader, toDigest } from "@destiny/core/wire/reader";
import { transferStatement } from "@destiny/core/wire/statement";
import { Writer } from "@destiny/core/wire/writer";
import { SIGNATURE_BYTES } from "@destiny/crypto/signatures/ed25519";
import type { MaybePromise } from "@destiny/system/time/maybe-promise";
import { CHUNK_BYTES } from "./object.ts";

// Each request gets one answer, in any order. A request proves its own right, so a connection has no state, and
// a gateway passes the requests of all its pages over one connection.

/** The ALPN name of a connection to the client port that carries the bytes of attachments. */
export const TRANSFER_PROTOCOL = "destiny-transfer/1";
/** A page posts a request to this path of a gateway, followed by the replica's number. */
export const TRANSFER_PATH = "/relay/transfer/";
/** The most pieces in one request or answer. */
export const PIECES_MAX = 4;
/** The most replicas to which a `put` is passed on. */
export const ONWARD_MAX = 15;
/** The longest request or answer. No head is longer than a chunk. */
export const TRANSFER_BYTES_MAX: number = PIECES_MAX * CHUNK_BYTES + 256;
/** The longest frame: a message after the number that pairs an answer with its request. */
export const TRANSFER_FRAME_BYTES_MAX: number = TRANSFER_BYTES_MAX + 4;

const KINDS = ["get", "put"] as const;

/**
 * A key's signed wish to get or to put one attachment. It needs no expiry: whoever carries it also sees those
 * bytes, which never change, and the replica checks the key's present rights.
 */
export interface Ticket {
  readonly kind: (typeof KINDS)[number];
  readonly id: Digest;
  /** The public key of a client, of a user's device, or of a member's host. */
  readonly key: Digest;
  readonly signature: Uint8Array;
}

/** A key that signs tickets. */
export interface TicketKey {
  readonly publicKey: Uint8Array;
  sign(message: Uint8Array): MaybePromise<Uint8Array>;
}

/** Asks for, or brings, `count` consecutive pieces from number `first`. */
export interface TransferRequest extends Ticket {
  readonly first: number;
  readonly count: number;
  /** The replica passes a `put` to the first of these, with the others as its `onward`. */
  readonly onward: readonly ReplicaId[];
  /** Empty in a `get`. */
  readonly bytes: Uint8Array;
}

const STATUSES = ["ok", "complete", "unknown", "missing", "forbidden", "invalid", "busy"] as const;

/**
 * - `ok`: the answer to a `get` has the pieces; those of a `put` are taken. After a head, it names the first lacking piece.
 * - `complete`: after this `put`, the replica has the whole object.
 * - `unknown`: the attachment is erased or expired, or in the replica's state it is not yet announced or taken.
 * - `missing`: the replica lacks the bytes; for a `put`, it lacks the head.
 * - `forbidden`: the signature is bad, the key is not admitted, or the service refuses the download.
 * - `invalid`: the request is malformed, or its bytes are false.
 * - `busy`: the replica is at a limit, or cannot use its state or its disk now.
 */
export type TransferStatus = (typeof STATUSES)[number];

/** The position of a refusal that no later state takes back. */
export const FOR_GOOD: OrderPosition = { seq: 2 ** 48 - 1, entry: END_OF_SLOT };

/** What a replica answers. */
export interface TransferAnswer {
  readonly status: TransferStatus;
  readonly bytes: Uint8Array;
}

/** Sends an encoded request to a replica, and gives the encoded answer. Rejects when the signal aborts. */
export type Exchange = (replica: ReplicaId, request: Uint8Array, signal: AbortSignal) => Promise<Uint8Array>;

/** The bytes that a ticket's signature covers. */
export function statementOfTicket(cluster: Digest, { kind, id }: Pick<Ticket, "kind" | "id">): Uint8Array {
  return transferStatement(cluster, KINDS.indexOf(kind), id);
}

/** Makes the ticket for all requests of one transfer. */
export async function signTicket(
  cluster: Digest,
  key: TicketKey,
  wish: Pick<Ticket, "kind" | "id">,
): Promise<Ticket> {
  const signature = await key.sign(statementOfTicket(cluster, wish));
  return { kind: wish.kind, id: wish.id, key: toDigest(key.publicKey), signature };
}

export function encodeTransferRequest(request: TransferRequest): Uint8Array {
  const { kind, id, key, signature, first, count, onward, bytes } = request;
  const out = new Writer(256 + bytes.length).u8(KINDS.indexOf(kind)).digest(id).digest(key).raw(signature);
  out.u32(first).u8(count).u8(onward.length);
  for (const replica of onward) out.u16(replica);
  return out.raw(bytes).finish();
}

/** Throws `DecodeError`. */
export function decodeTransferRequest(message: Uint8Array): TransferRequest {
  const input = new Reader(message);
  const kind = KINDS[input.u8()];
  const id = input.digest();
  const key = input.digest();
  const signature = input.raw(SIGNATURE_BYTES);
  const first = input.u32();
  const count = input.u8();
  const onward = Array.from({ length: input.u8() }, () => input.u16());
  const isChain = onward.length <= ONWARD_MAX && new Set(onward).size === onward.length;
  if (kind === undefined || count < 1 || count > PIECES_MAX || !isChain)
    throw new DecodeError("the bytes are no request of a transfer");
  if (kind === "get") input.end();
  return { kind, id, key, signature, first, count, onward, bytes: input.raw(input.remaining) };
}

export function encodeTransferAnswer(
  status: TransferStatus,
  bytes: Uint8Array = new Uint8Array(0),
): Uint8Array {
  return new Writer(1 + bytes.length).u8(STATUSES.indexOf(status)).raw(bytes).finish();
}

/** A refusal that follows from the replica's state, which had reached at least this position. */
export function encodeRefusal(status: "unknown" | "forbidden", { seq, entry }: OrderPosition): Uint8Array {
  return encodeTransferAnswer(status, new Writer(8).u48(seq).u16(entry).finish());
}

/** The answer to a `put` for which the disk has no room. */
export function encodeLackOfRoom(): Uint8Array {
  return encodeTransferAnswer("busy", Uint8Array.of(1));
}

export function isLackOfRoom({ status, bytes }: TransferAnswer): boolean {
  return status === "busy" && bytes[0] === 1;
}

/** The position in the bytes of a refusal. Undefined if they name none. */
export function positionOfRefusal(bytes: Uint8Array): OrderPosition | undefined {
  const input = new Reader(bytes);
  return bytes.length === 8 ? { seq: input.u48(), entry: input.u16() } : undefined;
}

/** Throws `DecodeError`. */
export function decodeTransferAnswer(message: Uint8Array): TransferAnswer {
  const status = STATUSES[new Reader(message).u8()];
  if (status === undefined) throw new DecodeError("the bytes are no answer of a transfer");
  return { status, bytes: message.subarray(1) };
}

/** The bytes of the answer to a head: where the upload continues. */
export function encodeFirstLacking(piece: number): Uint8Array {
  return new Writer(4).u32(piece).finish();
}

/** A replica that names no piece gets all again. */
export function decodeFirstLacking(bytes: Uint8Array): number {
  return bytes.length === 4 ? new Reader(bytes).u32() : 0;
}

/** What precedes a message on a connection: the frame's length, and the request's number. */
export function transferFrameStart(number: number, message: Uint8Array): Uint8Array {
  return new Writer(8)
    .u32(4 + message.length)
    .u32(number)
    .finish();
}

/** Splits a frame of a `FrameParser`. Throws `DecodeError`. */
export function splitTransferFrame(frame: Uint8Array): { number: number; message: Uint8Array } {
  return { number: new Reader(frame).u32(), message: frame.subarray(4) };
}
