// The messages of feeds (docs/design.md#live-queries). A signed read with the topic `Feed` opens one. Its first push
// is the offer, and all later messages of both sides are authenticated by a `MessageChain`.

import { DIGEST_BYTES, type Digest, type SequenceNumber } from "../../kernel/ids.ts";
import { numbers } from "../fields.ts";
import { DecodeError, Reader } from "../reader.ts";
import { Writer } from "../writer.ts";
import type { PushFrame } from "./client-reads.ts";
import { type ExpectedCaller, readExpectedCaller, writeExpectedCaller } from "./expected-caller.ts";
import { AGREEMENT_KEY_BYTES } from "./feed-keys.ts";

/** The maximum size of an operation of a live query, so that it fits into a read without a slot. */
export const LIVE_QUERY_BYTES_MAX = 4_000;
/** The operations of one live query, and the size of all. */
export const QUERY_OPERATIONS_MAX = { count: 512, bytes: 262_144 } as const;
/** The changes in one message of a client, and the hints in one push. */
export const FEED_ITEMS_MAX = 256;
/** In place of a digest: the query needs what only a slot gives, such as random numbers. */
export const NEEDS_SLOT: Digest = "\0".repeat(DIGEST_BYTES);

const SIGNATURE_BYTES = 64;
const HINT_BYTES = 58;
const CHANGE_TYPES = ["add", "sync", "remove"] as const;

/** Opens a feed. */
interface FeedRequest {
  readonly publicKey: Uint8Array;
  /** Tells the feeds with this public key apart. */
  readonly number: number;
  readonly expected?: ExpectedCaller | undefined;
}

export function encodeFeedRequest({ publicKey, number, expected }: FeedRequest): Uint8Array {
  return writeExpectedCaller(new Writer(128).raw(publicKey).u48(number), expected).finish();
}

/** Throws `DecodeError`. */
export function decodeFeedRequest(bytes: Uint8Array): FeedRequest {
  const input = new Reader(bytes);
  const request = {
    publicKey: input.raw(AGREEMENT_KEY_BYTES),
    number: input.u48(),
    expected: input.remaining === 0 ? undefined : readExpectedCaller(input),
  };
  input.end();
  return request;
}

/** The replica's part of a feed's key. */
export interface FeedOffer {
  readonly publicKey: Uint8Array;
  /** Over `offerDigest`. No bytes if the service's results are verified only in a slot. */
  readonly signature: Uint8Array;
  /** Tells the feeds with this public key apart. */
  readonly serial: number;
  readonly isCrowded: boolean;
}

export function encodeOffer({ publicKey, signature, serial, isCrowded }: FeedOffer): Uint8Array {
  return new Writer(128).raw(publicKey).bytes(signature).u48(serial).u8(Number(isCrowded)).finish();
}

/** Throws `DecodeError`. */
export function decodeOffer(bytes: Uint8Array): FeedOffer {
  const input = new Reader(bytes);
  const offer = {
    publicKey: input.raw(AGREEMENT_KEY_BYTES),
    signature: input.bytes(SIGNATURE_BYTES),
    serial: input.u48(),
    isCrowded: input.flag(),
  };
  input.end();
  return offer;
}

/**
 * A sync asks for a hint of a state that contains every write answered before. A client numbers the syncs of each
 * query from 1. An addition replaces the query with its id, and may include a sync.
 */
export type FeedChange =
  | {
      readonly type: "add";
      readonly id: number;
      readonly syncNumber: number;
      readonly operations: readonly Uint8Array[];
      /** By operation, the digests of the outcomes that the client has. May be shorter. */
      readonly held: readonly Digest[];
    }
  | { readonly type: "sync"; readonly id: number; readonly syncNumber: number }
  | { readonly type: "remove"; readonly id: number };

/** What a client sends on its feed. It gets no answer. */
export interface FeedMessage {
  /** Acknowledges so many pushes after the offer. */
  readonly received: number;
  /** Whether this feed carries the outcomes, and not only their digests. */
  readonly carriesOutcomes: boolean;
  readonly changes: readonly FeedChange[];
}

export function encodeFeedMessage({ received, carriesOutcomes, changes }: FeedMessage): Uint8Array {
  const out = new Writer(64).u48(received).u8(Number(carriesOutcomes)).u32(changes.length);
  for (const change of changes) {
    out.u8(CHANGE_TYPES.indexOf(change.type)).u48(change.id);
    if (change.type !== "remove") out.u48(change.syncNumber);
    if (change.type !== "add") continue;
    out.u32(change.operations.length);
    for (const operation of change.operations) out.bytes(operation);
    out.u32(change.held.length).digests(change.held);
  }
  return out.finish();
}

/** Copies the operations. Throws `DecodeError`. */
export function decodeFeedMessage(bytes: Uint8Array): FeedMessage {
  const input = new Reader(bytes);
  const message = {
    received: input.u48(),
    carriesOutcomes: input.flag(),
    changes: Array.from({ length: input.count(FEED_ITEMS_MAX, 7) }, () => readChange(input)),
  };
  input.end();
  return message;
}

function readChange(input: Reader): FeedChange {
  const type = CHANGE_TYPES[input.u8()];
  const id = input.u48();
  if (type === undefined) throw new DecodeError("an unknown change of a feed");
  if (type === "remove") return { type, id };
  const syncNumber = input.u48();
  if (type === "sync") return { type, id, syncNumber };
  const length = input.count(QUERY_OPERATIONS_MAX.count, 4);
  const operations = Array.from({ length }, () => new Uint8Array(input.bytes(LIVE_QUERY_BYTES_MAX)));
  if (length === 0 || sizeOfAll(operations) > QUERY_OPERATIONS_MAX.bytes)
    throw new DecodeError("a live query without operations, or above its limit");
  const held = Array.from({ length: input.count(length, DIGEST_BYTES) }, () => input.digest());
  return { type, id, syncNumber, operations, held };
}

export function sizeOfAll(all: readonly Uint8Array[]): number {
  return all.reduce((sum, { length }) => sum + length, 0);
}

/** One replica's statement that a query has the outcomes with this digest in the state after an entry. */
export interface Hint {
  readonly id: number;
  readonly digest: Digest;
  readonly seq: SequenceNumber;
  readonly entry: number;
  /** The state contains every write that was answered before the query's sync with this number. */
  readonly syncNumber: number;
  /** The time in which, under the replica's load, another replica should have sent an equal hint. */
  readonly patienceSeconds: number;
  /** The encoded outcomes that this feed's client does not have yet. Only the digest authenticates them. */
  readonly pieces: readonly { readonly index: number; readonly bytes: Uint8Array }[];
}

export interface Push {
  /** Whether the replica has many feeds, and may therefore be silent for longer. */
  readonly isCrowded: boolean;
  /** Unless empty: the replica asks the client to order a barrier with these numbers, so that syncs can end. */
  readonly barrier: readonly number[];
  readonly hints: readonly Hint[];
}

/** `handled` is the number of the client's messages so far, so that nobody can drop the last one unnoticed. */
export type CountedPush = Push & {
  readonly handled: number;
  /** Whether the client should say how many pushes it has got. */
  readonly wantsAcknowledgement: boolean;
};

export function encodePush(
  { isCrowded, barrier, hints }: Push,
  { handled, wantsAcknowledgement }: Omit<CountedPush, keyof Push>,
): PushFrame {
  const out = Writer.pooled(32 + HINT_BYTES * hints.length).u48(handled);
  numbers.write(barrier, out.u8(Number(wantsAcknowledgement)).u8(Number(isCrowded)));
  out.u32(hints.length);
  const bodies: Uint8Array[] = [];
  for (const { id, digest, seq, entry, syncNumber, patienceSeconds, pieces } of hints) {
    out.u48(id).digest(digest).u48(seq).u16(entry).u48(syncNumber).u16(patienceSeconds).u32(pieces.length);
    for (const { index, bytes } of pieces) {
      out.u16(index);
      bodies.push(bytes);
    }
  }
  return { head: out.finish(), bodies };
}

/** Throws `DecodeError`. */
export function decodePush({ head, bodies }: PushFrame): CountedPush {
  const input = new Reader(head);
  let used = 0;
  const readPiece = (): Hint["pieces"][number] => {
    const bytes = bodies[used];
    if (bytes === undefined) throw new DecodeError("a push that lacks an outcome");
    used += 1;
    return { index: input.u16(), bytes };
  };
  const push = {
    handled: input.u48(),
    wantsAcknowledgement: input.flag(),
    isCrowded: input.flag(),
    barrier: numbers.read(input),
    hints: times(input.count(FEED_ITEMS_MAX, HINT_BYTES), () => ({
      id: input.u48(),
      digest: input.digest(),
      seq: input.u48(),
      entry: input.u16(),
      syncNumber: input.u48(),
      patienceSeconds: input.u16(),
      pieces: times(input.count(QUERY_OPERATIONS_MAX.count, 2), readPiece),
    })),
  };
  input.end();
  return push;
}

/** `Array.from` with a length is several times slower, and a client decodes a push for each update. */
function times<Item>(count: number, read: () => Item): Item[] {
  const items: Item[] = [];
  while (items.length < count) items.push(read());
  return items;
}
