import type { Digest, ReplicaId } from "../../../kernel/ids.ts";
import { type ClientId, readClient, writeClient } from "../../../wire/clients/client-id.ts";
import { OUTCOME_BYTES_MAX } from "../../../wire/clients/reply.ts";
import { readPlace, writePlace } from "../../../wire/clients/reply-place.ts";
import { LIMITS } from "../../../wire/limits.ts";
import { DecodeError, type Reader } from "../../../wire/reader.ts";
import type { Writer } from "../../../wire/writer.ts";
import { type KeptReply, type QueuedReply, queued } from "../retention/kept-replies.ts";

/** This bit of the stored number of replies is `isWithinBudget`. */
const WITHIN_BUDGET = 2 ** 31;

/** The entry of one client in the client table. */
export interface ClientRecord {
  /** Timestamp of the last executed request. No request at or below it executes again. Never decreases. */
  last: number;
  /** The assigned coordinator, or null for the default coordinator derived from the client's key. */
  coordinator: ReplicaId | null;
  /** Nonce of the last executed assignment. Never decreases. */
  nonce: number;
  /** Whether the latest request with a `ResultBudget` has stayed within it. False before the first one. */
  isWithinBudget: boolean;
  /** The kept replies to the client's latest requests, oldest first. */
  replies: QueuedReply[];
  /** Total size of the results in `replies`. */
  bytes: number;
  /** Null for a client without a session. Derived from the client's id, and not stored. */
  identity: IdentityRecords | null;
}

/** The records that belong to the sessions of one identity. */
export interface IdentityRecords {
  readonly sessions: Map<ClientId, ClientRecord>;
  /**
   * Stands for all evicted sessions: `last` is the identity's floor, and `nonce` its advised timestamp. Null
   * before an eviction.
   */
  evicted: ClientRecord | null;
  readonly isCertified: boolean;
  /** The key's own group, or those of a certified key's user and organisation, in that order. */
  readonly groups: readonly SessionGroup[];
}

/** Sessions that have their limits together. */
export interface SessionGroup {
  readonly id: Digest;
  /** The number of keys that belong to the group. */
  keys: number;
  readonly sessions: Map<ClientId, ClientRecord>;
  /** The estimated memory of the sessions' kept replies. */
  keptBytes: number;
  readonly keptBytesMax: number;
}

/** The record of a client that has used no timestamp. */
export function emptyRecord(): ClientRecord {
  return {
    last: 0,
    coordinator: null,
    nonce: 0,
    isWithinBudget: false,
    replies: [],
    bytes: 0,
    identity: null,
  };
}

/** Encodes a record with its client. */
export function writeRecord(client: ClientId, record: ClientRecord, out: Writer): void {
  writeClient(out, client).u48(record.last).u48(record.nonce);
  out.u16(record.coordinator === null ? 0xffff : record.coordinator);
  out.u32(record.replies.length + (record.isWithinBudget ? WITHIN_BUDGET : 0));
  for (const { reply } of record.replies) {
    out.u48(reply.timestamp).digest(reply.request).u48(reply.seq).u16(reply.entry);
    writePlace(reply, out).u32(reply.results.length);
    for (const result of reply.results) out.bytes(result);
  }
}

/** Decodes what {@link writeRecord} has written. Throws {@link DecodeError}. */
export function readRecord(input: Reader): readonly [ClientId, ClientRecord] {
  const client = readClient(input);
  const last = input.u48();
  const nonce = input.u48();
  const assigned = input.u16();
  const coordinator = assigned === 0xffff ? null : assigned;
  const word = input.u32();
  const isWithinBudget = word >= WITHIN_BUDGET;
  const replies = readReplies(input, word % WITHIN_BUDGET).map((reply) => queued(client, reply));
  const bytes = replies.reduce((sum, { resultBytes }) => sum + resultBytes, 0);
  return [client, { last, nonce, coordinator, isWithinBudget, replies, bytes, identity: null }];
}

function readReplies(input: Reader, count: number): KeptReply[] {
  if (count > LIMITS.requestCommandsMax) throw new DecodeError("more items than allowed");
  const replies: KeptReply[] = [];
  for (let i = 0; i < count; i += 1) replies.push(readReply(input));
  return replies;
}

function readReply(input: Reader): KeptReply {
  const head = { timestamp: input.u48(), request: input.digest(), seq: input.u48(), entry: input.u16() };
  const place = readPlace(input);
  const resultCount = input.count(LIMITS.requestCommandsMax, 4);
  const results: Uint8Array[] = [];
  for (let i = 0; i < resultCount; i += 1) results.push(input.bytes(OUTCOME_BYTES_MAX));
  return { results, ...head, ...place };
}
