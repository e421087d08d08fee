// The requests and answers of reads with the topic `Live` (docs/design.md#live-queries).

import type { Digest } from "../../kernel/ids.ts";
import { Reader } from "../reader.ts";
import { Writer } from "../writer.ts";
import type { CertifiedRead } from "./client-reads.ts";

const NONE = new Uint8Array(0);

/** The maximum size of a live query's operation, so that it fits into one request. */
export const LIVE_QUERY_BYTES_MAX = 4_000;
/** The size of a {@link FeedChange} without its operation. */
export const CHANGE_HEADER_BYTES = 10;
/** In place of a digest: the query reads the agreed time or draws numbers, which only a slot gives. */
export const NEEDS_SLOT: Digest = "\0".repeat(32);

/**
 * A replica with many feeds offers long waits by this byte, as the question of its answer. A client accepts by
 * the same byte at the end of its next wait.
 */
export const LONG_WAIT = 1;

/** Adds the query with this id to a feed. An empty operation removes it. */
export interface FeedChange {
  readonly id: number;
  readonly operation: Uint8Array;
}

/** A request with changes is answered at once. One without changes waits for hints. */
export interface FeedRequest {
  /** Tells the feeds of one key apart. */
  readonly feed: Digest;
  /** How many waits of this feed have been answered. A wait with 0 opens the feed. */
  readonly answered: number;
  readonly changes: readonly FeedChange[];
  /** Whether the client accepts the offer of a long wait. */
  readonly waitsLong?: boolean;
}

/** One replica's word that a query now has the outcome with this digest. */
export interface Hint {
  readonly id: number;
  readonly digest: Digest;
}

export function encodeFeedRequest({ feed, answered, changes, waitsLong }: FeedRequest): Uint8Array {
  const out = new Writer(64).digest(feed).u48(answered);
  if (waitsLong === true && changes.length === 0) out.u8(LONG_WAIT);
  for (const { id, operation } of changes) out.u48(id).bytes(operation);
  return out.finish();
}

/** Copies the operations. Throws `DecodeError`. */
export function decodeFeedRequest(bytes: Uint8Array): FeedRequest {
  const input = new Reader(bytes);
  const request = { feed: input.digest(), answered: input.u48(), changes: [] as FeedChange[] };
  if (input.remaining === 1 && bytes.at(-1) === LONG_WAIT) return { ...request, waitsLong: true };
  while (input.remaining > 0)
    request.changes.push({ id: input.u48(), operation: new Uint8Array(input.bytes(LIVE_QUERY_BYTES_MAX)) });
  return request;
}

/** Only the answer that opens a feed has an offer of pushes: a public key, and the replica's signature for it. */
export function encodeWaitAnswer(
  hints: Iterable<Hint>,
  isCrowded: boolean,
  offer: Uint8Array = NONE,
): CertifiedRead {
  return {
    question: isCrowded ? Uint8Array.of(LONG_WAIT) : NONE,
    answer: encodeHints(hints),
    certificate: offer,
  };
}

export function encodeHints(hints: Iterable<Hint>): Uint8Array {
  const out = new Writer(64);
  for (const { id, digest } of hints) out.u48(id).digest(digest);
  return out.finish();
}

/** Throws `DecodeError`. */
export function decodeHints(bytes: Uint8Array): Hint[] {
  const input = new Reader(bytes);
  const hints: Hint[] = [];
  while (input.remaining > 0) hints.push({ id: input.u48(), digest: input.digest() });
  return hints;
}
