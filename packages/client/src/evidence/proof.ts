import { ShapeError } from "@destiny/core/kernel/json-shape";
import { storeResultToJson } from "@destiny/core/key-value/describe";
import { decodeExisted, decodeValue } from "@destiny/core/key-value/plain-operations";
import { decodeJson, encodeJson, type Json } from "@destiny/core/service/values/canonical-json";
import { sameBytes } from "@destiny/core/wire/clients/reply";
import { toHex } from "@destiny/core/wire/hex";
import { DecodeError } from "@destiny/core/wire/reader";
import { decodeUtf8, encodeUtf8, isWellFormed } from "@destiny/core/wire/utf8";
import type { ClusterDescription } from "../cluster-description.ts";
import { followLineage, type Lineage, readLineage } from "../epochs/lineage.ts";
import { replyFromJson, replyToJson } from "../proofs/reply-json.ts";
import type { VerifiedReply } from "../proofs/verified-reply.ts";
import { verifyEntry } from "../verify-entry.ts";
import { verifyReply } from "../verify-reply.ts";

/**
 * How a result is encoded: `json` for a service that `defineService` made, and one of the other four for the
 * key-value store.
 */
export type Encoding = "existed" | "text" | "bytes" | "store" | "json";

/** For each encoding, the function that converts a result to JSON data. */
const RESULT_DECODERS: Readonly<Record<Encoding, (result: Uint8Array) => Json>> = {
  existed: decodeExisted,
  text: (result: Uint8Array): Json => {
    const value = decodeValue(result);
    return value === undefined ? null : decodeUtf8(value);
  },
  bytes: (result: Uint8Array): Json => {
    const value = decodeValue(result);
    return value === undefined ? null : toHex(value);
  },
  store: storeResultToJson,
  json: decodeJson,
};

/**
 * Evidence that a cluster executed a client's request with a certain result. A proof is plain data that can
 * be saved as JSON. A proof does not cover the request's operations; a receipt does.
 */
export interface Proof {
  /** The call's result: null if there is none, and bytes in hexadecimal. */
  readonly value: Json;
  readonly encoding: Encoding;
  /** The index of the call's result among the results of the reply. */
  readonly position: number;
  /** The reply that contains the result, with the replicas' certificate. */
  readonly reply: Readonly<Record<string, unknown>>;
}

/** The output of `destiny get --proof`. The certificate covers the value and the slot, but not the key. */
interface PrintedProof {
  readonly found: boolean;
  readonly value?: string;
  readonly valueBase64?: string;
  readonly seq: number;
  readonly reply: Readonly<Record<string, unknown>>;
}

/** The claim that a key had a value at a checkpoint, with the evidence. */
interface EntryProof {
  readonly key: string;
  /** Null if the key had no value. */
  readonly value: string | Uint8Array | null;
  /** The body of a gateway's answer to `GET /proof/KEY`. */
  readonly entryProof: Uint8Array;
  /** The answer to `GET /epochs`, if the proof is of a later epoch than the `client.json`. */
  readonly epochs?: Lineage;
}

/**
 * The forms of proof that `verifyProof` accepts. The last form is a bare reply, as `replyToJson` of the
 * client library returns.
 */
export type AnyProof = Proof | PrintedProof | EntryProof | Readonly<Record<string, unknown>>;

/** The proof of one result of a reply that has a certificate. */
export function toProof(reply: VerifiedReply, position: number, encoding: Encoding): Proof {
  return { value: decodeResultAt(reply, position, encoding), encoding, position, reply: replyToJson(reply) };
}

/**
 * Whether the cluster's certificate covers everything that the proof claims. False for a value that is no
 * proof.
 */
export async function proofHolds(proof: AnyProof, cluster: ClusterDescription): Promise<boolean> {
  if (typeof proof !== "object" || proof === null) return false;
  if ("entryProof" in proof) return isEntryProofValid(proof as EntryProof, cluster);
  const reply = replyOfProof(proof);
  return reply !== null && verifyReply(reply, cluster);
}

async function isEntryProofValid(
  { key, value, entryProof, epochs }: EntryProof,
  cluster: ClusterDescription,
): Promise<boolean> {
  if (typeof key !== "string" || !isWellFormed(key) || !(entryProof instanceof Uint8Array)) return false;
  try {
    const newest = await followLineage(cluster, epochs === undefined ? undefined : readLineage(epochs));
    const proven = await verifyEntry(key, entryProof, newest);
    return proven !== null && isValue(value, proven.value);
  } catch (error) {
    if (error instanceof ShapeError) return false;
    throw error;
  }
}

/**
 * Returns the reply inside a proof; the caller must still verify the reply's certificate. Returns null if the
 * proof is malformed, or if its other fields disagree with the reply.
 */
function replyOfProof(proof: AnyProof): VerifiedReply | null {
  try {
    if (!("reply" in proof)) return hasClaims(proof) ? null : replyFromJson(proof);
    const reply = replyFromJson(proof.reply);
    const agrees =
      "encoding" in proof
        ? agreesWithCall(proof as Proof, reply)
        : agreesWithGet(proof as PrintedProof, reply);
    return agrees ? reply : null;
  } catch (error) {
    if (error instanceof ShapeError || error instanceof DecodeError || error instanceof TypeError)
      return null;
    throw error;
  }
}

/**
 * Whether a bare reply has fields that look like proven facts. The certificate covers none of these fields,
 * so such a reply is refused.
 */
function hasClaims(reply: object): boolean {
  return ["value", "valueBase64", "found", "key"].some((field) => field in reply);
}

function agreesWithCall({ value, position, encoding }: Proof, reply: VerifiedReply): boolean {
  return sameBytes(encodeJson(decodeResultAt(reply, position, encoding)), encodeJson(value));
}

function agreesWithGet({ found, value, valueBase64, seq }: PrintedProof, reply: VerifiedReply): boolean {
  const [outcome] = reply.outcomes;
  if (outcome?.ok !== true || reply.outcomes.length !== 1 || seq !== reply.seq) return false;
  const actual = decodeValue(outcome.result);
  if (actual === undefined) return found === false && value === undefined && valueBase64 === undefined;
  if (found !== true) return false;
  if (valueBase64 === undefined) return isValue(value, actual);
  return value === undefined && valueBase64 === Buffer.from(actual).toString("base64");
}

/** Whether a claimed value (text, bytes, or null for no value) equals the proven value. */
function isValue(claimed: unknown, actual: Uint8Array | undefined): boolean {
  if (actual === undefined) return claimed === null;
  if (typeof claimed === "string") return isWellFormed(claimed) && sameBytes(encodeUtf8(claimed), actual);
  return claimed instanceof Uint8Array && sameBytes(claimed, actual);
}

function decodeResultAt(reply: VerifiedReply, position: number, encoding: Encoding): Json {
  const outcome = reply.outcomes[position];
  if (outcome === undefined || !outcome.ok || !Object.hasOwn(RESULT_DECODERS, encoding)) {
    throw new TypeError("no such result in the reply");
  }
  return RESULT_DECODERS[encoding](outcome.result);
}
