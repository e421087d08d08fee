import { LIMITS } from "../limits.ts";
import { DecodeError, Reader } from "../reader.ts";
import { PROTOCOL_VERSION } from "../statement.ts";
import { Writer } from "../writer.ts";
import { type ClientId, readClient, writeClient } from "./client-id.ts";
import { ANSWER_BYTES_MAX, QUESTION_BYTES_MAX } from "./read-messages.ts";
import { type ReplyTimes, readTimes, writeTimes } from "./reply-times.ts";

/** Kinds of frames for reads. The last two are sent only on a feed, which needs `destiny-client/8`. */
const Kind = { Read: 10, Cancel: 11, Answer: 12, Refusal: 13, Feed: 18, Push: 19 } as const;

const CLIENT_KINDS: readonly unknown[] = [Kind.Read, Kind.Cancel, Kind.Feed];
const REPLICA_KINDS: readonly unknown[] = [Kind.Answer, Kind.Refusal, Kind.Push];

const SIGNATURE_BYTES = 64;
/** Room for the version, the kind, a client with its session, the id and the lengths of a frame's fields. */
const HEADER_BYTES = 96;

/** An answer that f + 1 replicas have signed together with its question. */
export interface CertifiedRead {
  readonly question: Uint8Array;
  readonly answer: Uint8Array;
  readonly certificate: Uint8Array;
  /** Only for a bundle of queries. They are not signed. */
  readonly times?: ReplyTimes | undefined;
}

/**
 * The reasons why a replica ends a read without an answer. A refusal is not certified, so the replica may be
 * lying.
 */
export const ReadRefusal = {
  /** No new data arrived during the time for which a replica lets a read wait. */
  Nothing: 1,
  /** Too many reads are waiting, or the client has too many unread replies. */
  Busy: 2,
  /** The replica does not have the data, or too few peers have signed the answer. */
  Unavailable: 3,
  /** The cluster or the replica is too old for this topic. */
  Unsupported: 4,
  /** The client is not allowed to read the requested data. */
  Forbidden: 5,
  /** The request cannot be decoded, or its signature is bad. */
  Malformed: 6,
} as const;
export type ReadRefusal = (typeof ReadRefusal)[keyof typeof ReadRefusal];

/** Identifies one read among the reads of a connection. The client chooses `id`. */
export interface ReadId {
  readonly client: ClientId;
  readonly id: number;
}

/** A client's request to one replica for a certified read. The signature covers `readRequestStatement`. */
export interface ReadRequest extends ReadId {
  readonly type: "read";
  readonly topic: number;
  readonly request: Uint8Array;
  readonly signature: Uint8Array;
}

/** A client's message on the feed that a read has opened. The replica's offer has named the serial number. */
interface FeedFrame extends ReadId {
  readonly type: "feed";
  readonly serial: number;
  readonly message: Uint8Array;
}

/** A client's message that starts, continues or cancels a read. A cancelled read gets no reply. */
export type ReadMessage = ReadRequest | FeedFrame | (ReadId & { readonly type: "cancel" });

/** A replica's message on a feed. The outcomes travel beside it, so that they are copied once. */
export interface PushFrame {
  readonly head: Uint8Array;
  readonly bodies: readonly Uint8Array[];
}

/** A push, and the read that has opened its feed. */
export interface PushReply extends ReadId {
  readonly push: PushFrame;
}

/**
 * The only reply to a read. A numeric outcome is a {@link ReadRefusal}, or a reason that a later version has
 * added.
 */
export interface ReadReply extends ReadId {
  readonly outcome: CertifiedRead | number;
}

export function encodeReadMessage(message: ReadMessage): Uint8Array {
  if (message.type === "cancel") return writeHeader(new Writer(HEADER_BYTES), Kind.Cancel, message).finish();
  if (message.type === "feed") {
    const out = writeHeader(Writer.pooled(HEADER_BYTES + message.message.length), Kind.Feed, message);
    return out.u48(message.serial).bytes(message.message).finish();
  }
  return writeHeader(new Writer(HEADER_BYTES + message.request.length + SIGNATURE_BYTES), Kind.Read, message)
    .u16(message.topic)
    .bytes(message.request)
    .raw(message.signature)
    .finish();
}

/** Whether a client's frame is about reads. */
export function isReadMessage(frame: Uint8Array): boolean {
  return frame[0] === PROTOCOL_VERSION && CLIENT_KINDS.includes(frame[1]);
}

/** Decodes a frame for which {@link isReadMessage} holds. Throws `DecodeError`. */
export function decodeReadMessage(frame: Uint8Array): ReadMessage {
  const input = new Reader(frame.subarray(2));
  const message = readMessageBody(input, frame[1], { client: readClient(input), id: input.u32() });
  input.end();
  return message;
}

function readMessageBody(input: Reader, kind: number | undefined, { client, id }: ReadId): ReadMessage {
  if (kind === Kind.Cancel) return { type: "cancel", client, id };
  if (kind === Kind.Feed)
    return { type: "feed", client, id, serial: input.u48(), message: input.bytes(LIMITS.requestBytesMax) };
  return {
    type: "read",
    client,
    id,
    topic: input.u16(),
    request: input.bytes(QUESTION_BYTES_MAX),
    signature: input.raw(SIGNATURE_BYTES),
  };
}

/** `takesTimes` is false for a recipient that does not know them. */
export function encodeReadReply(reply: ReadReply | PushReply, takesTimes = true): Uint8Array {
  if ("push" in reply) return encodePushReply(reply);
  const { outcome } = reply;
  if (typeof outcome === "number")
    return writeHeader(new Writer(HEADER_BYTES), Kind.Refusal, reply).u8(outcome).finish();
  const { question, answer, certificate, times } = outcome;
  const out = Writer.pooled(HEADER_BYTES + question.length + answer.length + certificate.length);
  writeHeader(out, Kind.Answer, reply).bytes(question).bytes(answer).bytes(certificate);
  return writeTimes(takesTimes ? times : undefined, out).finish();
}

/** Returns null for any other frame of a replica, and throws `DecodeError` for a malformed reply. */
export function decodeReadReply(frame: Uint8Array): ReadReply | PushReply | null {
  if (frame[0] !== PROTOCOL_VERSION || !REPLICA_KINDS.includes(frame[1])) return null;
  const input = new Reader(frame.subarray(2));
  const client = readClient(input);
  const id = input.u32();
  if (frame[1] === Kind.Push) return { client, id, push: readPushFrame(input) };
  const outcome =
    frame[1] === Kind.Refusal
      ? input.u8()
      : {
          question: input.bytes(QUESTION_BYTES_MAX).slice(),
          answer: input.bytes(ANSWER_BYTES_MAX).slice(),
          certificate: input.bytes(LIMITS.certificateBytesMax).slice(),
          ...readTimes(input),
        };
  input.end();
  return { client, id, outcome };
}

function encodePushReply(reply: PushReply): Uint8Array {
  const { head, bodies } = reply.push;
  const out = Writer.pooled(bodies.reduce((sum, { length }) => sum + 4 + length, HEADER_BYTES + head.length));
  writeHeader(out, Kind.Push, reply).bytes(head);
  for (const body of bodies) out.bytes(body);
  return out.finish();
}

function readPushFrame(input: Reader): PushFrame {
  const head = input.bytes(ANSWER_BYTES_MAX).slice();
  const bodies: Uint8Array[] = [];
  while (input.remaining > 0) {
    const body = input.bytes(ANSWER_BYTES_MAX);
    if (body.length === 0) throw new DecodeError("an empty outcome in a push");
    bodies.push(body.slice());
  }
  return { head, bodies };
}

function writeHeader(out: Writer, kind: number, { client, id }: ReadId): Writer {
  return writeClient(out.u8(PROTOCOL_VERSION).u8(kind), client).u32(id);
}
