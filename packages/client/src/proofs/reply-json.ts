import { COUNTER_MAX, DIGEST_BYTES } from "@destiny/core/kernel/ids";
import { Shape } from "@destiny/core/kernel/json-shape";
import { SESSION_BYTES } from "@destiny/core/wire/clients/client-id";
import { ANSWER_BYTES_MAX } from "@destiny/core/wire/clients/read-messages";
import {
  decodeOutcome,
  encodeOutcome,
  OUTCOME_BYTES_MAX,
  type Outcome,
  type ProvenReply,
} from "@destiny/core/wire/clients/reply";
import { BUNDLE_QUERIES_MAX, ResultForm } from "@destiny/core/wire/clients/unanimous-reads";
import { fromHex, toHex } from "@destiny/core/wire/hex";
import { LIMITS } from "@destiny/core/wire/limits";
import { PATH_MAX } from "@destiny/core/wire/merkle";
import { toDigest } from "@destiny/core/wire/reader";
import { SIGNATURE_BYTES } from "@destiny/crypto/signatures/ed25519";
import { readLineage } from "../epochs/lineage.ts";
import type { ReplyProof, ReplyVouches, VerifiedReply } from "./verified-reply.ts";

const ENTRY_INDEX_MAX = 0xffff;

/** The reply as a JSON value: digests and bytes in hexadecimal. */
export function replyToJson(reply: VerifiedReply): Record<string, unknown> {
  const { client, request, timestamp, seq, entry, outcomes, proof, vouches, epochs } = reply;
  return {
    client: toHex(client),
    ...(request && { request: { session: toHex(request.session), digest: toHex(request.digest) } }),
    timestamp,
    seq,
    entry,
    results: outcomes.map((outcome) => toHex(encodeOutcome(outcome))),
    proof: proof && {
      root: toHex(proof.root),
      aggregate: toHex(proof.aggregate),
      index: proof.index,
      count: proof.count,
      path: proof.path.map(toHex),
      ...(proof.isJoined && { joined: true }),
    },
    ...(vouches && {
      vouches: {
        ...vouches,
        bundle: toHex(vouches.bundle),
        members: toHex(vouches.members),
        signature: toHex(vouches.signature),
      },
    }),
    ...(epochs !== undefined && { epochs }),
  };
}

/** Reads an unverified reply from parsed JSON; `verifyReply` verifies it. Throws `ShapeError`. */
export function replyFromJson(json: unknown): VerifiedReply {
  const shape = new Shape("the reply", json);
  const proof = shape.has("vouches") && Object(json).proof === null ? null : shape.field("proof");
  return {
    client: toDigest(fromHex(shape.hex("client", DIGEST_BYTES))),
    ...(shape.has("request") && { request: readRequest(shape.field("request")) }),
    timestamp: shape.integer("timestamp", 0, COUNTER_MAX),
    seq: shape.integer("seq", 0, COUNTER_MAX),
    entry: shape.integer("entry", 0, ENTRY_INDEX_MAX),
    outcomes: readOutcomes(shape),
    proof: proof && {
      root: toDigest(fromHex(proof.hex("root", DIGEST_BYTES))),
      aggregate: fromHex(proof.hexUpTo("aggregate", LIMITS.certificateBytesMax)),
      index: proof.integer("index", 0, LIMITS.batchBytesMax),
      count: proof.integer("count", 1, LIMITS.batchBytesMax),
      path: proof.hexes("path", DIGEST_BYTES, PATH_MAX).map((digest) => toDigest(fromHex(digest))),
      ...(Object(json).proof.joined === true && { isJoined: true }),
    },
    ...(proof === null && { vouches: readVouches(shape.field("vouches")) }),
    ...(shape.has("epochs") && { epochs: readLineage(Object(json).epochs) }),
  };
}

function readVouches(shape: Shape): ReplyVouches {
  return {
    bundle: toDigest(fromHex(shape.hex("bundle", DIGEST_BYTES))),
    index: shape.integer("index", 0, BUNDLE_QUERIES_MAX - 1),
    form: shape.integer("form", 0, ResultForm.Whole),
    members: fromHex(shape.hexUpTo("members", ANSWER_BYTES_MAX)),
    signature: fromHex(shape.hex("signature", SIGNATURE_BYTES)),
  };
}

function readRequest(shape: Shape): VerifiedReply["request"] {
  const session = String.fromCharCode(...fromHex(shape.hex("session", SESSION_BYTES)));
  return { session, digest: toDigest(fromHex(shape.hex("digest", DIGEST_BYTES))) };
}

function readOutcomes(shape: Shape): Outcome[] {
  const results = shape.hexesUpTo("results", OUTCOME_BYTES_MAX, LIMITS.requestCommandsMax);
  return results.map((result) => decodeOutcome(fromHex(result)));
}

/**
 * Rebuilds the replica's message from a reply and its proof. Fields are copied by name, so extra properties
 * of an untrusted proof cannot override the reply's own fields.
 */
export function claimOf(reply: VerifiedReply, proof: ReplyProof): ProvenReply {
  const { request, timestamp, seq, entry, outcomes } = reply;
  const client = reply.client + (request?.session ?? "");
  const digest = request?.digest;
  const { aggregate, index, count, path, isJoined } = proof;
  const results = outcomes.map(encodeOutcome);
  const place = { index, count, path, isJoined };
  return { type: "proven", client, digest, timestamp, seq, entry, ...place, aggregate, results };
}
