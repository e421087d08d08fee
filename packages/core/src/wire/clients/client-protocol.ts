import { type Digest, REPLICAS_MAX, type ReplicaId } from "../../kernel/ids.ts";
import { LIMITS } from "../limits.ts";
import { ASSIGNMENT } from "../peers/assignments.ts";
import type { AssignRequest } from "../peers/messages.ts";
import { DecodeError, Reader } from "../reader.ts";
import { PROTOCOL_VERSION } from "../statement.ts";
import type { Hash } from "../value.ts";
import { Writer } from "../writer.ts";
import { type ClientId, hasSession, readClient, writeClient } from "./client-id.ts";
import { type PlainReply, type ProvenReply, type Refusal, RefusalCode, type Reply } from "./reply.ts";
import { readPlace, writePlace } from "./reply-place.ts";
import { readTimes, writeTimes } from "./reply-times.ts";
import { Request } from "./request.ts";

/**
 * The kinds of frames between a client and a replica. A frame has a byte for the version, one for the kind,
 * and a body.
 */
const Kind = {
  Hello: 1,
  Welcome: 2,
  Submit: 3,
  Assign: 4,
  Proven: 5,
  Plain: 6,
  Refusal: 7,
  Inquire: 15,
} as const;

/** Maximum size of a frame between a client and a replica: 4 MiB. */
export const REPLY_BYTES_MAX = 4_194_304;

/** The maximum number of requests in one inquiry. */
export const INQUIRED_MAX = 64;

/**
 * Asks about requests without sending them again, from `destiny-client/5`. The replica answers with the
 * replies that it has, and a notice.
 */
export interface Inquiry {
  readonly client: ClientId;
  /**
   * Whether the client has given up waiting for its coordinator alone. A replica then treats the requests
   * that it holds as repeated. With `uploadBytes`: whether the request is urgent, or, with 0, whether calls have failed.
   */
  readonly isOverdue: boolean;
  /** In ascending order of their timestamps. */
  readonly requests: readonly Pick<Request, "timestamp" | "digest">[];
  /** In an inquiry without requests: asks for a credit to send a request of this size. 0 withdraws that. */
  readonly uploadBytes?: number;
}

/** A message from a client to a replica. */
export type ClientMessage =
  /** The first message of a client, where one end does not know signed hellos (`signed-hello.ts`). */
  | { readonly type: "hello"; readonly cluster: Digest; readonly client: ClientId }
  | { readonly type: "submit"; readonly request: Request }
  | { readonly type: "inquire"; readonly inquiry: Inquiry }
  | { readonly type: "assign"; readonly assign: AssignRequest };

/** A message from a replica to a client. */
export type ReplicaMessage =
  /** The answer to a hello: the id of the answering replica, and the client's current coordinator. */
  { readonly type: "welcome"; readonly replica: ReplicaId; readonly coordinator: ReplicaId } | Reply;

export function encodeClientMessage(message: ClientMessage): Uint8Array {
  const out = Writer.pooled(message.type === "submit" ? 6 + message.request.bytes.length : 128).u8(
    PROTOCOL_VERSION,
  );
  switch (message.type) {
    case "hello":
      return writeClient(out.u8(Kind.Hello).digest(message.cluster), message.client).finish();
    case "submit":
      return out.u8(Kind.Submit).bytes(message.request.bytes).finish();
    case "inquire":
      return writeInquiry(message.inquiry, out.u8(Kind.Inquire)).finish();
    case "assign":
      ASSIGNMENT.write(message.assign, out.u8(Kind.Assign));
      return out.finish();
  }
}

/** Decodes a client's frame. Throws {@link DecodeError} unless the bytes are exactly one valid message. */
export function decodeClientMessage(bytes: Uint8Array, hash: Hash): ClientMessage {
  const input = readerAfterVersion(bytes);
  const message = readClientMessage(input, hash);
  input.end();
  return message;
}

function readClientMessage(input: Reader, hash: Hash): ClientMessage {
  switch (input.u8()) {
    case Kind.Hello:
      return { type: "hello", cluster: input.digest(), client: readClient(input) };
    case Kind.Submit:
      return { type: "submit", request: Request.read(input, hash) };
    case Kind.Inquire:
      return { type: "inquire", inquiry: readInquiry(input) };
    case Kind.Assign:
      return { type: "assign", assign: ASSIGNMENT.read(input) };
    default:
      throw new DecodeError("an unknown kind of message from a client");
  }
}

function writeInquiry({ client, isOverdue, requests, uploadBytes = 0 }: Inquiry, out: Writer): Writer {
  writeClient(out, client).u8(Number(isOverdue)).u32(requests.length);
  for (const { timestamp, digest } of requests) out.u48(timestamp).digest(digest);
  return requests.length === 0 ? out.u32(uploadBytes) : out;
}

function readInquiry(input: Reader): Inquiry {
  const client = readClient(input);
  const flag = input.u8();
  const length = input.count(INQUIRED_MAX, 6 + 32);
  if (flag > 1) throw new DecodeError("neither yes nor no");
  const requests = Array.from({ length }, () => ({ timestamp: input.u48(), digest: input.digest() }));
  // A repeated timestamp would let a short inquiry ask for many copies of a long reply.
  if (requests.some(({ timestamp }, i) => timestamp <= (requests[i - 1]?.timestamp ?? -1)))
    throw new DecodeError("an inquiry whose timestamps do not ascend");
  const inquiry = { client, isOverdue: flag === 1, requests };
  return length > 0 ? inquiry : { ...inquiry, uploadBytes: Math.min(input.u32(), LIMITS.largeBytesMax) };
}

/** Without `takesTimes`, the bytes are those that `destiny-client/7` knows, and that all replicas send alike. */
export function encodeReplicaMessage(message: ReplicaMessage, takesTimes = true): Uint8Array {
  const out = Writer.pooled(640).u8(PROTOCOL_VERSION);
  switch (message.type) {
    case "welcome":
      return out.u8(Kind.Welcome).u16(message.replica).u16(message.coordinator).finish();
    case "proven":
      writeProven(message, out.u8(Kind.Proven));
      return writeTimes(takesTimes ? message.times : undefined, out).finish();
    case "plain":
      writeResults(message.results, writeHead(message, out.u8(Kind.Plain)));
      return writeTimes(takesTimes ? message.times : undefined, out).finish();
    case "refusal":
      return writeRefusal(message, out.u8(Kind.Refusal)).finish();
  }
}

/** Decodes a replica's frame. Throws {@link DecodeError} unless the bytes are exactly one valid message. */
export function decodeReplicaMessage(bytes: Uint8Array): ReplicaMessage {
  const input = readerAfterVersion(bytes);
  const message = readReplicaMessage(input);
  input.end();
  return message;
}

function readReplicaMessage(input: Reader): ReplicaMessage {
  switch (input.u8()) {
    case Kind.Welcome:
      return { type: "welcome", replica: input.u16(), coordinator: input.u16() };
    case Kind.Proven:
      return readProven(input);
    case Kind.Plain:
      return readPlain(input);
    case Kind.Refusal:
      return readRefusal(input);
    default:
      throw new DecodeError("an unknown kind of message from a replica");
  }
}

/** `Expired` is encoded as `Busy` with this bit set in the coordinator. */
const EXPIRED_BIT = 0x8000;

function writeRefusal(refusal: Refusal, out: Writer): Writer {
  const { client, timestamp, code, coordinator, away = [] } = refusal;
  writeClient(out, client).u48(timestamp);
  if (code === RefusalCode.Expired) return out.u8(RefusalCode.Busy).u16(coordinator | EXPIRED_BIT);
  out.u8(code).u16(coordinator);
  if (code !== RefusalCode.NoHome) return out;
  out.u32(away.length);
  for (const replica of away) out.u16(replica);
  return out;
}

function readRefusal(input: Reader): Refusal {
  const about = { client: readClient(input), timestamp: input.u48() };
  const code = input.u8() as RefusalCode;
  const refusal: Refusal = { type: "refusal", ...about, code, coordinator: input.u16() };
  if (code === RefusalCode.Expired) throw new DecodeError("an expiry that is not encoded as Busy");
  if (code === RefusalCode.Busy && refusal.coordinator >= EXPIRED_BIT)
    return { ...refusal, code: RefusalCode.Expired, coordinator: refusal.coordinator - EXPIRED_BIT };
  if (code !== RefusalCode.NoHome) return refusal;
  const count = input.count(REPLICAS_MAX, 2);
  const away: ReplicaId[] = [];
  for (let i = 0; i < count; i += 1) away.push(input.u16());
  return away.length === 0 ? refusal : { ...refusal, away };
}

function writeHead(
  { client, digest = "", timestamp, seq, entry }: PlainReply | ProvenReply,
  out: Writer,
): Writer {
  writeClient(out, client);
  return (hasSession(client) ? out.digest(digest) : out).u48(timestamp).u48(seq).u16(entry);
}

function readPlain(input: Reader): PlainReply {
  const client = readClient(input);
  const named = hasSession(client) && { digest: input.digest() };
  const timestamp = input.u48();
  const seq = input.u48();
  const entry = input.u16();
  const results = readResults(input);
  return { type: "plain", client, timestamp, seq, entry, results, ...named, ...readTimes(input) };
}

function writeProven(reply: ProvenReply, out: Writer): Writer {
  writePlace(reply, writeHead(reply, out));
  return writeResults(reply.results, out.bytes(reply.aggregate));
}

function readProven(input: Reader): ProvenReply {
  const client = readClient(input);
  const named = hasSession(client) && { digest: input.digest() };
  const timestamp = input.u48();
  const seq = input.u48();
  const entry = input.u16();
  const { index, count, path, isJoined } = readPlace(input);
  if (count > LIMITS.batchBytesMax) throw new DecodeError("more requests than an entry holds");
  const aggregate = input.bytes(LIMITS.certificateBytesMax).slice();
  return {
    type: "proven",
    client,
    timestamp,
    seq,
    entry,
    index,
    count,
    path,
    aggregate,
    results: readResults(input),
    ...named,
    ...(isJoined && { isJoined }),
    ...readTimes(input),
  };
}

function writeResults(results: readonly Uint8Array[], out: Writer): Writer {
  out.u32(results.length);
  for (const result of results) out.bytes(result);
  return out;
}

function readResults(input: Reader): Uint8Array[] {
  const count = input.count(LIMITS.requestCommandsMax, 4);
  const results: Uint8Array[] = [];
  for (let i = 0; i < count; i += 1) results.push(input.bytes(REPLY_BYTES_MAX));
  return results;
}

function readerAfterVersion(bytes: Uint8Array): Reader {
  if (bytes.length > REPLY_BYTES_MAX) throw new DecodeError("a frame above its limit");
  const input = new Reader(bytes);
  if (input.u8() !== PROTOCOL_VERSION) throw new DecodeError("another protocol version");
  return input;
}
