import { DIGEST_BYTES, type Digest, type SequenceNumber } from "@destiny/core/kernel/ids";
import { hasSession, identityOf } from "@destiny/core/wire/clients/client-id";
import {
  decodeOutcome,
  type Outcome,
  type PlainReply,
  type ProvenReply,
} from "@destiny/core/wire/clients/reply";
import type { ReplyTimes } from "@destiny/core/wire/clients/reply-times";
import type { StateName, Vouch } from "@destiny/core/wire/clients/unanimous-reads";
import type { Lineage } from "../epochs/lineage.ts";

/**
 * The proof with which a reply can be verified offline: a Merkle path from the results to a root, and a
 * certificate over that root.
 */
export interface ReplyProof {
  /** Root over the results of all requests of the entry. */
  readonly root: Digest;
  /** The certificate over (seq, entry, root). */
  readonly aggregate: Uint8Array;
  /** Index of this request among the `count` answered requests of the entry. */
  readonly index: number;
  readonly count: number;
  readonly path: readonly Digest[];
  /** Set if the request's results are hashed as one, and not each as a leaf. */
  readonly isJoined?: true | undefined;
}

/** What the reads of one bundle share for their proofs. It holds no query and no result. */
export interface BundleEvidence {
  /** The digest of the encoded bundle. */
  readonly bundle: Digest;
  readonly vouches: readonly Vouch[];
  /** The digest and the first byte of each result. */
  readonly digests: readonly Digest[];
  readonly forms: readonly (number | undefined)[];
  /** The latest position that f + 1 members had reached. It is within those that correct members name. */
  readonly reached: Pick<StateName, "seq" | "entry">;
}

/** A read without a slot, by its index in its bundle. */
export interface VouchedRead {
  readonly evidence: BundleEvidence;
  readonly index: number;
}

/** The proof of a read without a slot. */
export interface ReplyVouches {
  readonly bundle: Digest;
  readonly index: number;
  readonly form: number;
  /** The encoded vouches of all members. */
  readonly members: Uint8Array;
  /** The caller's signature over `bundle` and `members`. */
  readonly signature: Uint8Array;
}

/** The outcome of a request that was executed once, at position (`seq`, `entry`) of the global order. */
export interface VerifiedReply {
  /** The key that has signed the request. */
  readonly client: Digest;
  /** The request's client session and digest. Absent in a reply to a request without a session. */
  readonly request?: { readonly session: string; readonly digest: Digest } | undefined;
  readonly timestamp: number;
  readonly seq: SequenceNumber;
  readonly entry: number;
  /** One outcome for each operation of the request, in order. */
  readonly outcomes: readonly Outcome[];
  /** Null if the reply was accepted because of f + 1 matching replies instead of a certificate. */
  readonly proof: ReplyProof | null;
  /** Replaces `proof` for a read without a slot, which follows (`seq`, `entry`) and has the timestamp 0. */
  readonly vouches?: ReplyVouches | undefined;
  /**
   * The proofs of the changes of epoch that lead to the keys of `proof`. Absent if the keys have not changed.
   */
  readonly epochs?: Lineage | undefined;
}

/**
 * The reply to the request that contained an operation, and the index of that operation's outcome in the
 * reply.
 */
export interface Executed {
  readonly reply: VerifiedReply;
  readonly position: number;
  /**
   * Set if all members have vouched for the outcome. The reply then belongs to no request and has no proof,
   * and in the lane `commands` its `seq` may be 0.
   */
  readonly vouched?: VouchedRead;
  /** Unverified. Absent if no replica has told them. */
  readonly times?: ReplyTimes | undefined;
}

/**
 * Converts a replica's message to the form that callers get. The results are copied, because they are views
 * that would keep the whole frame in memory.
 */
export function toVerifiedReply(reply: ProvenReply | PlainReply, proof: ReplyProof | null): VerifiedReply {
  const { client, timestamp, seq, entry } = reply;
  const outcomes = reply.results.map(decodeCopy);
  if (!hasSession(client)) return { client, timestamp, seq, entry, outcomes, proof };
  const request = { session: client.slice(DIGEST_BYTES), digest: reply.digest ?? "" };
  return { client: identityOf(client), request, timestamp, seq, entry, outcomes, proof };
}

function decodeCopy(bytes: Uint8Array): Outcome {
  const outcome = decodeOutcome(bytes);
  if (!outcome.ok) return outcome;
  const result = new Uint8Array(outcome.result);
  return (outcome.stamp ?? outcome.first) === undefined ? { ok: true, result } : { ...outcome, result };
}
