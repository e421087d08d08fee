import { DIGEST_BYTES, type Digest, type ReplicaId, type SequenceNumber } from "../../kernel/ids.ts";
import * as fields from "../fields.ts";
import { MerkleTree } from "../merkle.ts";
import { type MessageClass, messageClass } from "../peers/message-class.ts";
import type { MessageTable } from "../peers/message-table.ts";
import { type Message, MessageKind } from "../peers/messages.ts";
import { DecodeError, Reader } from "../reader.ts";
import type { Hash } from "../value.ts";
import { Writer } from "../writer.ts";
import { type ExpectedCaller, readExpectedCaller, writeExpectedCaller } from "./expected-caller.ts";
import { ANSWER_BYTES_MAX, QUESTION_BYTES_MAX } from "./read-messages.ts";

// The formats of reads for which all members vouch (docs/design.md#reads).

const { bytes, digest, list, record, u16, u48 } = fields;

/** A read costs a signature of each member, so larger clusters order their reads. */
export const VOUCHING_MEMBERS_MAX = 16;
/** The limits of a bundle keep its messages out of the links' queues for long messages. */
export const BUNDLE_QUERIES_MAX = 120;
/** For all queries of a bundle, with four more bytes for each. */
export const BUNDLE_QUERY_BYTES_MAX = 3_900;
/** The bundles of one question, which is also the number of leaves under one signature. */
export const SHARED_BUNDLES_MAX = 64;
const PATH_DIGESTS_MAX = 6;
export const NONCE_BYTES = 16;
const SIGNATURE_BYTES = 64;
const REVISIONS_MAX = 2;

/**
 * The first byte of a result. A lower byte is the index of the revision that the result leaves out.
 * An empty result stands for a query that must be ordered.
 */
export const ResultForm = { Whole: 254, Failure: 255 } as const;

/** A client's queries, which each member runs on one state. */
export interface QueryBundle {
  readonly epoch: number;
  /** Random, so that nobody can collect vouches before the reads begin. */
  readonly nonce: Uint8Array;
  /** Whether the client needs a confirmed position, even if no result has a revision. */
  readonly needsPosition: boolean;
  /** Whether the client accepts a signature that also covers other bundles. */
  readonly takesPaths?: boolean;
  readonly queries: readonly Uint8Array[];
  readonly expected?: ExpectedCaller | undefined;
}

/** Names the state after an entry. It has the store's revisions only if a result leaves one out. */
export interface StateName {
  readonly seq: SequenceNumber;
  readonly entry: number;
  readonly revisions: readonly number[];
}

/** Leads from a `vouchDigest` to the Merkle root that a member has signed. */
export interface VouchPath {
  readonly index: number;
  readonly count: number;
  readonly siblings: readonly Digest[];
}

/** The path in a tree of one leaf, whose root is that leaf. */
export const SIGNED_ALONE: VouchPath = { index: 0, count: 1, siblings: [] };

/** A member's statement about a bundle's results in a state, which is no older than its state when it was asked. */
export interface Vouch {
  readonly state: StateName;
  /** One for each result. An answer leaves them out if they are those of its results. */
  readonly digests: readonly Digest[];
  readonly signature: Uint8Array;
  /** Absent means {@link SIGNED_ALONE}. The collector adds it. */
  readonly path?: VouchPath;
}

/** What a member has found for one bundle: a leaf of the tree that it signs. */
export interface VouchLeaf extends Pick<Vouch, "state" | "digests"> {
  readonly subject: Digest;
}

/** What a replica has collected. It has either a vouch of each member, by id, or none. */
export interface BundleAnswer {
  /** The run ids of the members that wait for a barrier. */
  readonly newRuns: readonly number[];
  readonly vouches: readonly Vouch[];
  readonly results: readonly Uint8Array[];
}

const VIEW: fields.PlainField<Uint8Array> = {
  write: (value, out) => void out.bytes(value),
  read: (input) => input.bytes(ANSWER_BYTES_MAX),
};
const REVISIONS = list(u48, REVISIONS_MAX, 6);
// Each read passes these codecs many times, and handwritten ones are faster than those of `record`.
const STATE: fields.PlainField<StateName> = {
  write: ({ seq, entry, revisions }, out) => REVISIONS.write(revisions, out.u48(seq).u16(entry)),
  read: (input) => ({ seq: input.u48(), entry: input.u16(), revisions: REVISIONS.read(input) }),
};
const DIGESTS = list(digest, BUNDLE_QUERIES_MAX, DIGEST_BYTES);
const SIBLINGS = list(digest, PATH_DIGESTS_MAX, DIGEST_BYTES);
const VOUCH: fields.Field<Vouch> = {
  write({ state, digests, signature }, out) {
    STATE.write(state, out);
    DIGESTS.write(digests, out);
    out.bytes(signature);
  },
  read: (input, hash) => ({
    state: STATE.read(input),
    digests: DIGESTS.read(input, hash),
    signature: input.bytes(SIGNATURE_BYTES).slice(),
  }),
};
const LEAF: fields.Field<VouchLeaf> = {
  write({ subject, state, digests }, out) {
    STATE.write(state, out.digest(subject));
    DIGESTS.write(digests, out);
  },
  read: (input, hash) => ({
    subject: input.digest(),
    state: STATE.read(input),
    digests: DIGESTS.read(input, hash),
  }),
};
const QUERIES = list(VIEW, BUNDLE_QUERIES_MAX, 4);
const BundleFlag = { NeedsPosition: 1, TakesPaths: 2, All: 3 } as const;
/** In place of a path's number of leaves: the member has the same path as the member before it. */
const SAME_PATH = 0;
const ANSWER = record<BundleAnswer>({
  newRuns: list(u48, VOUCHING_MEMBERS_MAX, 6),
  vouches: list(VOUCH, VOUCHING_MEMBERS_MAX, 20),
  results: list(VIEW, BUNDLE_QUERIES_MAX, 4),
});

export function encodeBundle(bundle: QueryBundle): Uint8Array {
  const { epoch, nonce, needsPosition, takesPaths } = bundle;
  const flags = (needsPosition ? BundleFlag.NeedsPosition : 0) | (takesPaths ? BundleFlag.TakesPaths : 0);
  const out = Writer.pooled(256).u32(epoch).bytes(nonce).u8(flags);
  QUERIES.write(bundle.queries, out);
  return writeExpectedCaller(out, bundle.expected).finish();
}

/** The nonce and the queries are views of `encoded`. Throws `DecodeError`. */
export function decodeBundle(encoded: Uint8Array): QueryBundle {
  const input = new Reader(encoded);
  const epoch = input.u32();
  const nonce = input.bytes(NONCE_BYTES);
  const flags = input.u8();
  if (flags > BundleFlag.All) throw new DecodeError("an unknown flag of a bundle");
  const queries = QUERIES.read(input);
  const expected = input.remaining === 0 ? undefined : readExpectedCaller(input);
  input.end();
  const needsPosition = (flags & BundleFlag.NeedsPosition) !== 0;
  return {
    epoch,
    nonce,
    needsPosition,
    takesPaths: (flags & BundleFlag.TakesPaths) !== 0,
    queries,
    expected,
  };
}

/** The paths follow at the end, unless all members have signed the bundle alone. */
export function encodeBundleAnswer(answer: BundleAnswer): Uint8Array {
  const out = Writer.pooled(answer.results.reduce((sum, { length }) => sum + 4 + length, 1_024));
  ANSWER.write(answer, out);
  const paths = answer.vouches.map(({ path = SIGNED_ALONE }) => path);
  if (paths.every(({ count }) => count === 1)) return out.finish();
  for (const [member, path] of paths.entries()) {
    if (isSamePath(path, paths[member - 1])) out.u8(SAME_PATH);
    else SIBLINGS.write(path.siblings, out.u8(path.count).u8(path.index));
  }
  return out.finish();
}

/** The results are views of `encoded`. Throws `DecodeError`. */
export function decodeBundleAnswer(encoded: Uint8Array, hash: Hash): BundleAnswer {
  const input = new Reader(encoded);
  const answer = ANSWER.read(input, hash);
  if (input.remaining === 0) return answer;
  let path = SIGNED_ALONE;
  const vouches = answer.vouches.map(({ state, digests, signature }) => {
    const count = input.u8();
    if (count !== SAME_PATH) path = { index: input.u8(), count, siblings: SIBLINGS.read(input, hash) };
    return { state, digests, signature, path };
  });
  input.end();
  return { ...answer, vouches };
}

function isSamePath(path: VouchPath, other: VouchPath | undefined): boolean {
  if (path.index !== other?.index || path.count !== other.count) return false;
  return path.siblings.every((sibling, level) => sibling === other.siblings[level]);
}

/** The digest that names a caller's encoded bundle. */
export function bundleSubject(caller: Digest, bundle: Uint8Array, hash: Hash): Digest {
  return subjectOfDigest(caller, hash(bundle), hash);
}

/** The same from the bundle's digest, so that a proof can name the caller without showing the queries. */
export function subjectOfDigest(caller: Digest, bundle: Digest, hash: Hash): Digest {
  const out = Writer.pooled(2 * DIGEST_BYTES);
  return hash(out.digest(caller).digest(bundle).finish());
}

/** The digest of the digests of a bundle's results. */
export function resultsDigest(digests: readonly Digest[], hash: Hash): Digest {
  const out = Writer.pooled(DIGEST_BYTES * digests.length);
  return hash(out.digests(digests).finish());
}

/**
 * A leaf of the tree whose root a member signs. It hashes at least 76 bytes and an inner node 65, so neither can
 * stand for the other. Other readers see it in their paths, and cannot test a guess without the bundle's nonce.
 */
export function vouchDigest(subject: Digest, state: StateName, results: Digest, hash: Hash): Digest {
  const out = Writer.pooled(96).digest(subject).digest(results);
  STATE.write(state, out);
  return hash(out.finish());
}

/** The tree whose root a member signs. */
export function vouchTree(leaves: readonly VouchLeaf[], hash: Hash): MerkleTree {
  const digestOf = ({ subject, state, digests }: VouchLeaf): Digest =>
    vouchDigest(subject, state, resultsDigest(digests, hash), hash);
  return new MerkleTree(leaves.map(digestOf), hash);
}

/** The items after a message's first one, at its end. No items take no bytes. */
function further<T>(item: fields.Field<T>): fields.Field<readonly T[]> {
  const items = list(item, SHARED_BUNDLES_MAX - 1, DIGEST_BYTES);
  const some = fields.checked(items, ({ length }) => length > 0, "an empty list of further bundles");
  return {
    write: (value, out) => (value.length === 0 ? undefined : some.write(value, out)),
    read: (input, hash) => (input.remaining === 0 ? [] : some.read(input, hash)),
  };
}

/** An encoded bundle, and the key that has sent it. */
export interface CallerBundle {
  readonly caller: Digest;
  readonly bundle: Uint8Array;
}
const CALLER_BUNDLE = { caller: digest, bundle: bytes(QUESTION_BYTES_MAX) };

/** Asks a member to vouch for one or more bundles, once it has executed as far as the sender. */
export interface VouchAsk extends Message, CallerBundle {
  readonly seq: SequenceNumber;
  readonly entry: number;
  readonly further: readonly CallerBundle[];
}
export const VouchAsk: MessageClass<VouchAsk> = messageClass("VouchAsk", MessageKind.VouchAsk, {
  ...CALLER_BUNDLE,
  seq: u48,
  entry: u16,
  further: further(record<CallerBundle>(CALLER_BUNDLE)),
});

/** A member's vouch, or its refusal. A later vouch for the same bundle replaces an earlier one. */
export interface VouchAnswer extends Message {
  readonly subject: Digest;
  readonly vouch: Vouch | null;
  /** The sender's run id, if it waits for a barrier. */
  readonly newRun: number | null;
  /** The other leaves under the signature of `vouch`, which is the first leaf. */
  readonly further: readonly VouchLeaf[];
}
export const VouchAnswer: MessageClass<VouchAnswer> = messageClass("VouchAnswer", MessageKind.VouchAnswer, {
  subject: digest,
  vouch: fields.nullable(VOUCH),
  newRun: fields.nullable(u48),
  further: further(LEAF),
});

/** Says that a member has vouched at this position. Members that have vouched before it vouch again there. */
export interface VouchAgain extends Message {
  readonly collector: ReplicaId;
  readonly subject: Digest;
  readonly seq: SequenceNumber;
  readonly entry: number;
}
export const VouchAgain: MessageClass<VouchAgain> = messageClass("VouchAgain", MessageKind.VouchAgain, {
  collector: u16,
  subject: digest,
  seq: u48,
  entry: u16,
});

const partsIn = (message: Message): number => 1 + (message as VouchAsk | VouchAnswer).further.length;

export const VOUCH_MESSAGES: MessageTable = {
  [MessageKind.VouchAsk]: { ...VouchAsk.entry, partsIn },
  [MessageKind.VouchAnswer]: { ...VouchAnswer.entry, partsIn },
  [MessageKind.VouchAgain]: { ...VouchAgain.entry, fixedSize: true },
};
