import { DIGEST_BYTES, type Digest, type ReplicaId, type SequenceNumber } from "../../kernel/ids.ts";
import { LIMITS } from "../limits.ts";
import { Leaf, merkleRoot, rootFromPath } from "../merkle.ts";
import { DecodeError, Reader, unlessMalformed } from "../reader.ts";
import { decodeUtf8, encodeUtf8 } from "../utf8.ts";
import type { Hash } from "../value.ts";
import { Writer } from "../writer.ts";
import { type ClientId, hasSession, writeClient } from "./client-id.ts";
import type { ReplyPlace } from "./reply-place.ts";
import type { ReplyTimes } from "./reply-times.ts";
import { readUser, USER_BYTES_MAX, type User, writeUser } from "./user-id.ts";

/** A replica's answer to a client's request. */
export type Reply = ProvenReply | PlainReply | Refusal;

/**
 * Replicas add a stamp to the outcome of a call for a receipt, so that the proof of execution also covers the
 * operation and its time.
 */
export interface Stamp {
  /** The digest of the command or query, with its kind. */
  readonly operation: Digest;
  /** The agreed time, in milliseconds since 1970. */
  readonly time: number;
  /** Present if a certified key has made the call. */
  readonly user?: User | undefined;
}

/**
 * Where a command with an idempotency key has executed. The outcome of a repeat names it, and the first
 * outcome does if the command has asked for that.
 */
interface FirstExecution {
  readonly seq: SequenceNumber;
  readonly entry: number;
  /** Whether this request has executed the command, and so is no repeat. */
  readonly isNew?: true;
}

/** The outcome of one command: the service's result, or the reason why there is none. */
export type Outcome =
  | {
      readonly ok: true;
      readonly result: Uint8Array;
      readonly stamp?: Stamp | undefined;
      readonly first?: FirstExecution;
    }
  | {
      readonly ok: false;
      readonly code: OutcomeCode;
      /** The text of the error that the service threw, if there is one. */
      readonly text?: string | undefined;
      readonly stamp?: Stamp | undefined;
      readonly first?: FirstExecution;
    };

/** The reasons why a command has no result. All correct replicas give the same code for a command. */
export const OutcomeCode = {
  /** The service threw. */
  ServiceFailed: 1,
  /** The operation is not one that the service knows how to read. */
  Malformed: 2,
  /** The result is above its limit. */
  ResultTooLarge: 3,
  /** The arguments do not fit the schema of the command or query. The text names the member. */
  InvalidArguments: 4,
  /** The operation has not run, because too many requests wait for their turn. */
  Overloaded: 5,
  /** The command would grow the state beyond its quota, the caller's share or the room on the disks. */
  QuotaExceeded: 6,
  /**
   * The idempotency key has the record of another command. This and the next two codes are only for
   * `OperationKind.Keyed`.
   */
  KeyReused: 7,
  /** The caller has no room for another idempotency key. The text is the number of seconds until it has. */
  KeysFull: 8,
  /** The agreed time, which is the text, has passed the attempt's `notAfter`. */
  AttemptTooOld: 9,
  /**
   * The operation has had no effect, because of the `ResultBudget` of its request or of an earlier one. The
   * client sends it again.
   */
  Returned: 10,
  /** The text is a `UserRefusal`. */
  UserRefused: 11,
  /** The caller lacks the role that the text names. */
  Forbidden: 12,
} as const;
export type OutcomeCode = (typeof OutcomeCode)[keyof typeof OutcomeCode];

/** Results of a request, with the one proof that a client needs (linear-hybster.md 5). */
export interface ProvenReply extends ReplyPlace {
  readonly type: "proven";
  readonly client: ClientId;
  readonly timestamp: number;
  /** The digest of the request. It is sent only to a client session. */
  readonly digest?: Digest | undefined;
  /** The position of the request's batch in the global order: slot `seq`, entry `entry`. */
  readonly seq: SequenceNumber;
  readonly entry: number;
  /** The certificate over the Merkle root that is computed from `results` and `path`. */
  readonly aggregate: Uint8Array;
  readonly results: readonly Uint8Array[];
  readonly times?: ReplyTimes | undefined;
}

/**
 * One replica's results, without proof. A client accepts them after f + 1 (`oneCorrect`) matching replies.
 */
export interface PlainReply {
  readonly type: "plain";
  readonly client: ClientId;
  readonly timestamp: number;
  /** The digest of the request. It is sent only to a client session. */
  readonly digest?: Digest | undefined;
  readonly seq: SequenceNumber;
  readonly entry: number;
  readonly results: readonly Uint8Array[];
  readonly times?: ReplyTimes | undefined;
}

/** The reasons for which a replica refuses a request. */
export const RefusalCode = {
  BadSignature: 1,
  /** The cluster does not admit this client. */
  NotAdmitted: 2,
  /** Another replica coordinates this client; see `coordinator`. */
  NotCoordinator: 3,
  /** Another request with this timestamp has executed, or this one has and its reply is forgotten. */
  TimestampUsed: 4,
  /** The request has not executed and never will, because a later request of this client has executed. */
  Superseded: 5,
  /** Too many requests are pending, from this client or in total. */
  Busy: 6,
  /** The request exceeds a limit or cannot be decoded. */
  Malformed: 7,
  /**
   * The client's coordinator cannot serve the client in the current view of the coordinator's instance.
   * `away` lists other coordinators that cannot serve clients (dqbft.md H25).
   */
  NoHome: 9,
  /**
   * The request will not execute from now on, and the replica no longer knows whether it has. It must not be
   * signed again.
   */
  Expired: 10,
  /** The timestamp is far above both `CLOCK_TIMESTAMP_MAX` and the client's latest timestamp. */
  TooFarAhead: 11,
} as const;
export type RefusalCode = (typeof RefusalCode)[keyof typeof RefusalCode];

/** Whether a refusal means that the request's timestamp has passed. */
export function isStale(code: RefusalCode): boolean {
  return (
    code === RefusalCode.TimestampUsed || code === RefusalCode.Superseded || code === RefusalCode.Expired
  );
}

/** One replica's refusal of a request. It is a hint without proof. */
export interface Refusal {
  readonly type: "refusal";
  readonly client: ClientId;
  readonly timestamp: number;
  readonly code: RefusalCode;
  /** The client's coordinator, for `NotCoordinator`. */
  readonly coordinator: ReplicaId;
  /** The coordinators that currently serve no clients. Only for `NoHome`. */
  readonly away?: readonly ReplicaId[];
}

const OK = 0;
const FAILED = 1;
/**
 * The tag of a stamp that is followed by an outcome. A service's bytes always follow the tag `OK` or
 * `FAILED`, so a service cannot forge a stamp.
 */
const STAMPED = 2;
const STAMP_BYTES = 1 + 32 + 6;
/** The tag of a {@link FirstExecution}, which comes after any stamp and before the outcome. */
const REPEATED = 3;
/** The tag of a {@link FirstExecution} with `isNew`. */
const EXECUTED = 4;
const REPEATED_BYTES = 1 + 6 + 2;
/** The tag of a stamp that ends with a user. */
const USER_STAMPED = 5;

/** The size of the largest encoded outcome. */
export const OUTCOME_BYTES_MAX: number =
  STAMP_BYTES + USER_BYTES_MAX + REPEATED_BYTES + 1 + LIMITS.largeBytesMax;

/** Whether an encoded outcome is that of a call for a receipt. */
export function isStamped(bytes: Uint8Array): boolean {
  return (bytes[0] === STAMPED || bytes[0] === USER_STAMPED) && bytes.length > STAMP_BYTES;
}

/** The bytes that are hashed and sent for a command's outcome. */
export function encodeOutcome(outcome: Outcome): Uint8Array {
  const { first } = outcome;
  let bytes = encodeUnstamped(outcome);
  if (first !== undefined)
    bytes = new Writer(REPEATED_BYTES + bytes.length)
      .u8(first.isNew ? EXECUTED : REPEATED)
      .u48(first.seq)
      .u16(first.entry)
      .raw(bytes)
      .finish();
  if (outcome.stamp === undefined) return bytes;
  const { operation, time, user } = outcome.stamp;
  const out = new Writer(STAMP_BYTES + bytes.length)
    .u8(user ? USER_STAMPED : STAMPED)
    .digest(operation)
    .u48(time);
  return (user ? writeUser(out, user) : out).raw(bytes).finish();
}

/**
 * Whether {@link encodeOutcome} gives these bytes for the outcome. A plain result is compared without being
 * encoded.
 */
export function isEncodingOf(bytes: Uint8Array, outcome: Outcome): boolean {
  if (!outcome.ok || outcome.stamp !== undefined || outcome.first !== undefined)
    return sameBytes(bytes, encodeOutcome(outcome));
  const { result } = outcome;
  if (bytes[0] !== OK || bytes.length !== 1 + result.length) return false;
  for (let i = 0; i < result.length; i += 1) if (bytes[1 + i] !== result[i]) return false;
  return true;
}

function encodeUnstamped(outcome: Outcome): Uint8Array {
  if (!outcome.ok) {
    const text = encodeUtf8(outcome.text ?? "");
    return new Writer(2 + text.length).u8(FAILED).u8(outcome.code).raw(text).finish();
  }
  const bytes = new Uint8Array(outcome.result.length + 1);
  bytes[0] = OK;
  bytes.set(outcome.result, 1);
  return bytes;
}

/** Decodes an outcome. The caller must have verified the bytes, by a proof or by f + 1 equal replies. */
export function decodeOutcome(bytes: Uint8Array): Outcome {
  if (!isStamped(bytes)) return decodeUnstamped(bytes);
  const input = new Reader(bytes.subarray(1));
  const stamp = { operation: input.digest(), time: input.u48() };
  const user = bytes[0] === USER_STAMPED && unlessMalformed(() => readUser(input));
  if (user === null) return { ok: false, code: OutcomeCode.Malformed };
  return { ...decodeUnstamped(input.raw(input.remaining)), stamp: user ? { ...stamp, user } : stamp };
}

function decodeUnstamped(bytes: Uint8Array): Outcome {
  if (bytes[0] === OK) return { ok: true, result: bytes.subarray(1) };
  if (namesExecution(bytes[0]) && bytes.length > REPEATED_BYTES && !namesExecution(bytes[REPEATED_BYTES])) {
    const input = new Reader(bytes.subarray(1));
    const first = {
      seq: input.u48(),
      entry: input.u16(),
      ...(bytes[0] === EXECUTED && { isNew: true as const }),
    };
    return { ...decodeUnstamped(bytes.subarray(REPEATED_BYTES)), first };
  }
  const code = (bytes[1] ?? OutcomeCode.Malformed) as OutcomeCode;
  const text = textIn(bytes.subarray(2));
  return text === "" ? { ok: false, code } : { ok: false, code, text };
}

function namesExecution(tag: number | undefined): boolean {
  return tag === REPEATED || tag === EXECUTED;
}

/** Decodes the text of an error. Invalid UTF-8, which no correct replica sends, gives an empty text. */
function textIn(bytes: Uint8Array): string {
  try {
    return decodeUtf8(bytes);
  } catch (error) {
    if (error instanceof DecodeError) return "";
    throw error;
  }
}

/** The leaf of a session's request begins with its tag, the client, the digest, the timestamp and the count. */
const SESSION_HEAD_BYTES = 1 + 64 + DIGEST_BYTES + 6 + 4;

/**
 * The leaf that was computed last, with a copy of its result. Most writes have the same result as the write
 * before.
 */
let lastLeaf: { readonly hash: Hash; readonly result: Uint8Array; readonly leaf: Digest } | null = null;

/** The Merkle leaf of one command's result, in the tree over the results of its request. */
export function resultLeaf(result: Uint8Array, hash: Hash): Digest {
  if (lastLeaf?.hash === hash && sameBytes(lastLeaf.result, result)) return lastLeaf.leaf;
  const input = Writer.pooled(1 + result.length)
    .u8(Leaf.Result)
    .raw(result)
    .finish();
  lastLeaf = { hash, result: input.subarray(1), leaf: hash(input) };
  return lastLeaf.leaf;
}

type RequestName = Pick<ProvenReply, "client" | "timestamp" | "digest">;

/**
 * The Merkle leaf of one request in the tree of its entry. It covers the client, the timestamp and all
 * results, and for a client session also the digest of the request. Only a session's results can be joined.
 */
export function requestLeaf(
  request: RequestName,
  results: readonly Uint8Array[],
  hash: Hash,
  isJoined = false,
): Digest {
  return isJoined ? joinedLeaf(request, results, hash) : leafOverTree(request, results, hash);
}

function joinedLeaf(
  { client, timestamp, digest = "" }: RequestName,
  results: readonly Uint8Array[],
  hash: Hash,
): Digest {
  let size = SESSION_HEAD_BYTES;
  for (const result of results) size += 4 + result.length;
  const out = writeClient(Writer.pooled(size).u8(Leaf.JoinedRequest), client).digest(digest);
  out.u48(timestamp).u32(results.length);
  for (const result of results) out.bytes(result);
  return hash(out.finish());
}

function leafOverTree(
  { client, timestamp, digest = "" }: RequestName,
  results: readonly Uint8Array[],
  hash: Hash,
): Digest {
  const leaves: Digest[] = [];
  for (const result of results) leaves.push(resultLeaf(result, hash));
  const out =
    client.length === DIGEST_BYTES
      ? Writer.pooled(75).u8(Leaf.Request).digest(client)
      : writeClient(Writer.pooled(SESSION_HEAD_BYTES + DIGEST_BYTES).u8(Leaf.SessionRequest), client).digest(
          digest,
        );
  out.u48(timestamp).u32(leaves.length);
  return hash(out.digest(merkleRoot(leaves, hash)).finish());
}

/** Whether these are the same bytes. */
export function sameBytes(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i += 1) if (a[i] !== b[i]) return false;
  return true;
}

/**
 * Computes the Merkle root from a reply's results and path; null if the reply has the wrong shape. The caller
 * must verify the reply's aggregate against this root.
 */
export function rootOfReply(reply: ProvenReply, hash: Hash): Digest | null {
  if (reply.isJoined && !hasSession(reply.client)) return null;
  return rootFromPath(requestLeaf(reply, reply.results, hash, reply.isJoined), reply, reply.path, hash);
}
