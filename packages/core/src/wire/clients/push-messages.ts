// The requests and answers of reads with the topic `Push` (docs/design.md#live-queries).

import type { Digest, SequenceNumber } from "../../kernel/ids.ts";
import { Reader } from "../reader.ts";
import { encodeUtf8 } from "../utf8.ts";
import type { Hash } from "../value.ts";
import { Writer } from "../writer.ts";
import type { CertifiedRead } from "./client-reads.ts";
import { type ExpectedCaller, readExpectedCaller, writeExpectedCaller } from "./expected-caller.ts";
import type { Hint } from "./live-messages.ts";

/** The size of a public key of X25519. */
export const AGREEMENT_KEY_BYTES = 32;
/** So many hints fit into the question of one answer. */
export const PUSHED_HINTS_MAX = 64;
/** A replica stops pushing when this much is not acknowledged, by {@link weightOf}. */
export const PUSH_WINDOW = 262_144;
const WEIGHT_MIN = 2_048;
const HINT_BYTES = 52;
const OFFER_PREFIX = encodeUtf8("destiny feed key");

/** Computes the code that authenticates a message. */
export type Mac = (message: Uint8Array) => Digest;

/** One side's key pair for agreeing on the keys of feeds. */
export interface KeyAgreement {
  readonly publicKey: Uint8Array;
  /**
   * Both sides get the same function for the same feed of the same client's key. Any other client can open a feed
   * with that name and public key, and choose its queries. Null if the other's key is unusable.
   */
  macWith(publicKey: Uint8Array, client: Digest, feed: Digest): Mac | null;
}

/** The digest that a replica signs like a vouch, to offer pushes with this key. No vouch hashes so few bytes. */
export function offerDigest(publicKey: Uint8Array, hash: Hash): Digest {
  return hash(new Writer(64).raw(OFFER_PREFIX).raw(publicKey).finish());
}

/** A feed's first such request gets all pushes as its answers. Later ones acknowledge pushes. */
export interface PushRequest {
  readonly feed: Digest;
  readonly publicKey: Uint8Array;
  /** The weight of all pushes that have arrived. */
  readonly received: number;
  /** Whether this feed carries the outcomes, and not only their digests. */
  readonly wantsOutcomes: boolean;
  readonly expected?: ExpectedCaller | undefined;
}

export function encodePushRequest(request: PushRequest): Uint8Array {
  const { feed, publicKey, received, wantsOutcomes, expected } = request;
  const out = new Writer(128).digest(feed).raw(publicKey).u48(received).u8(Number(wantsOutcomes));
  return writeExpectedCaller(out, expected).finish();
}

/** Throws `DecodeError`. */
export function decodePushRequest(bytes: Uint8Array): PushRequest {
  const input = new Reader(bytes);
  const request = {
    feed: input.digest(),
    publicKey: input.raw(AGREEMENT_KEY_BYTES),
    received: input.u48(),
    wantsOutcomes: input.u8() !== 0,
    expected: input.remaining === 0 ? undefined : readExpectedCaller(input),
  };
  input.end();
  return request;
}

/** One replica's word that a query has the outcome with this digest in the state after an entry. */
export interface PushedHint extends Hint {
  readonly seq: SequenceNumber;
  readonly entry: number;
  /** The time in which, under the replica's load, another replica should have sent an equal hint. */
  readonly patienceSeconds: number;
  /** The encoded outcome, or no bytes. Only the digest authenticates it. */
  readonly outcome: Uint8Array;
}

export interface Push {
  /** Whether the replica has many feeds, and may therefore be silent for as long as in a long wait. */
  readonly isCrowded: boolean;
  readonly hints: readonly PushedHint[];
}

/** `sent` is the weight of the feed's earlier pushes, so nobody can repeat or drop a push unnoticed. */
export function encodePush({ isCrowded, hints }: Push, sent: number, mac: Mac): CertifiedRead {
  const out = Writer.pooled(7 + HINT_BYTES * hints.length).u48(sent);
  out.u8(Number(isCrowded));
  for (const { id, digest, seq, entry, patienceSeconds, outcome } of hints)
    out.u48(id).digest(digest).u48(seq).u16(entry).u16(patienceSeconds).u32(outcome.length);
  const question = out.finish();
  const certificate = Writer.pooled(32).digest(mac(question)).finish();
  return { question, answer: outcomesOf(hints), certificate };
}

function outcomesOf(hints: readonly PushedHint[]): Uint8Array {
  if (hints.length === 1) return (hints[0] as PushedHint).outcome;
  const out = Writer.pooled(hints.reduce((sum, { outcome }) => sum + outcome.length, 0));
  for (const { outcome } of hints) out.raw(outcome);
  return out.finish();
}

/** Null unless this is the feed's next push. The outcomes are views of the answer. Throws `DecodeError`. */
export function decodePush(push: CertifiedRead, received: number, mac: Mac): Push | null {
  const input = new Reader(push.question);
  if (new Reader(push.certificate).digest() !== mac(push.question) || input.u48() !== received) return null;
  const isCrowded = input.u8() !== 0;
  const outcomes = new Reader(push.answer);
  const hints: PushedHint[] = [];
  while (input.remaining > 0) {
    hints.push({
      id: input.u48(),
      digest: input.digest(),
      seq: input.u48(),
      entry: input.u16(),
      patienceSeconds: input.u16(),
      outcome: outcomes.raw(input.u32()),
    });
  }
  outcomes.end();
  return { isCrowded, hints };
}

/** What a push counts in the window. */
export function weightOf({ question, answer }: CertifiedRead): number {
  return Math.max(WEIGHT_MIN, question.length + answer.length);
}
