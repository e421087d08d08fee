// What a replica needs of the reads with the topics `Live` and `Push`, by which clients of 0.9.0 keep their feeds.

import type { Digest } from "../../kernel/ids.ts";
import { Reader } from "../reader.ts";
import { Writer } from "../writer.ts";
import type { CertifiedRead } from "./client-reads.ts";
import { type ExpectedCaller, readExpectedCaller } from "./expected-caller.ts";
import { AGREEMENT_KEY_BYTES, type Mac } from "./feed-keys.ts";
import { type FeedChange, type Hint, LIVE_QUERY_BYTES_MAX, type Push } from "./live-messages.ts";

const NONE = new Uint8Array(0);

/** A request with changes is answered at once. The first without changes opens the feed, and later ones wait. */
interface LiveRequest {
  readonly feed: Digest;
  readonly answered: number;
  readonly changes: readonly FeedChange[];
}

/** Throws `DecodeError`. */
export function decodeLiveRequest(bytes: Uint8Array): LiveRequest {
  const input = new Reader(bytes);
  const request = { feed: input.digest(), answered: input.u48(), changes: [] as FeedChange[] };
  // A single further byte accepts a long wait, which no client needs to get.
  while (input.remaining > 1) {
    const id = input.u48();
    const operation = new Uint8Array(input.bytes(LIVE_QUERY_BYTES_MAX));
    const added = { type: "add", id, syncNumber: 0, operations: [operation], held: [] } as const;
    request.changes.push(operation.length === 0 ? { type: "remove", id } : added);
  }
  return request;
}

export function encodeLiveAnswer(hints: readonly Hint[], offer: Uint8Array = NONE): CertifiedRead {
  const out = new Writer(64);
  for (const { id, digest } of hints) out.u48(id).digest(digest);
  return { question: NONE, answer: out.finish(), certificate: offer };
}

/** A feed's first such request gets all pushes as its answers. Later ones acknowledge pushes by their weight. */
interface PushRequest {
  readonly feed: Digest;
  readonly publicKey: Uint8Array;
  readonly received: number;
  readonly carriesOutcomes: boolean;
  readonly expected: ExpectedCaller | undefined;
}

/** Throws `DecodeError`. */
export function decodePushRequest(bytes: Uint8Array): PushRequest {
  const input = new Reader(bytes);
  const request = {
    feed: input.digest(),
    publicKey: input.raw(AGREEMENT_KEY_BYTES),
    received: input.u48(),
    carriesOutcomes: input.u8() !== 0,
    expected: input.remaining === 0 ? undefined : readExpectedCaller(input),
  };
  input.end();
  return request;
}

/** `sent` is the weight of the feed's earlier pushes. */
export function encodePushAnswer({ isCrowded, hints }: Push, sent: number, mac: Mac): CertifiedRead {
  const head = new Writer(64).u48(sent).u8(Number(isCrowded));
  const outcomes = new Writer(0);
  for (const { id, digest, seq, entry, patienceSeconds, pieces } of hints) {
    const outcome = pieces[0]?.bytes ?? NONE;
    head.u48(id).digest(digest).u48(seq).u16(entry).u16(patienceSeconds).u32(outcome.length);
    outcomes.raw(outcome);
  }
  const question = head.finish();
  return { question, answer: outcomes.finish(), certificate: new Writer(32).digest(mac(question)).finish() };
}

export function weightOf({ question, answer }: CertifiedRead): number {
  return Math.max(2_048, question.length + answer.length);
}
