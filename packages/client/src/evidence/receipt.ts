import { DIGEST_BYTES } from "@destiny/core/kernel/ids";
import { Shape, ShapeError } from "@destiny/core/kernel/json-shape";
import { userIdOf } from "@destiny/core/wire/clients/user-id";
import { fromHex, toHex } from "@destiny/core/wire/hex";
import { LIMITS } from "@destiny/core/wire/limits";
import { digestOf } from "@destiny/crypto/hash/sha256";
import type { ClusterDescription } from "../cluster-description.ts";
import { replyFromJson, replyToJson } from "../proofs/reply-json.ts";
import type { VerifiedReply } from "../proofs/verified-reply.ts";
import { verifyReply } from "../verify-reply.ts";
import { type DescribedCall, describeCall, withoutDetails } from "./receipt-contents.ts";

const FORMAT_VERSION = 1;
/** Characters of an unknown field's name that an error shows. */
const SHOWN_NAME_LENGTH_MAX = 40;

/**
 * The facts that a receipt proves. Every field is derived from the bytes that the replicas have certified.
 */
export interface VerifiedReceipt extends DescribedCall {
  /** The cluster's identity in hexadecimal, as in its `client.json`. */
  readonly cluster: string;
  /** The client's `db.id` in hexadecimal: the public key that signed the call, or the id of that key's user. */
  readonly caller: string;
  /** The organisation that has certified the key. This and the next two fields exist only for a user's call. */
  readonly organisation?: string;
  /** The organisation's id for the user. */
  readonly user?: string;
  /** The user's roles when the call executed. */
  readonly roles?: readonly string[];
  /** The agreed time at which the call executed, in milliseconds since 1970. */
  readonly time: number;
  /** The slot of the common order in which the call was answered. */
  readonly seq: number;
}

/**
 * Evidence of one call: its caller, arguments, time and outcome. A receipt is plain data that can be saved as
 * JSON. Trust its fields only after `verifyReceipt` has accepted the receipt.
 */
export interface Receipt extends VerifiedReceipt {
  /** The version of this format. */
  readonly receipt: typeof FORMAT_VERSION;
  /** The bytes of the call, in hexadecimal. */
  readonly operation: string;
  /** The reply, with the replicas' certificate. */
  readonly reply: Readonly<Record<string, unknown>>;
}

/** A receipt is malformed, was changed, or belongs to another cluster. The message names the cause. */
export class InvalidReceiptError extends Error {
  override readonly name = "InvalidReceiptError";
}

/** Whether a JSON value claims to be a receipt, and not one of the proofs of a result. */
export function looksLikeReceipt(json: unknown): boolean {
  return typeof json === "object" && json !== null && ("receipt" in json || "operation" in json);
}

/**
 * Builds the receipt of an operation from the reply to a request that contained only this operation.
 * `cluster` is the cluster's identity in hexadecimal.
 */
export function toReceipt(cluster: string, operation: Uint8Array, reply: VerifiedReply): Receipt {
  const { version, ...proven } = readReply(cluster, operation, reply);
  const receipt: Receipt = {
    receipt: FORMAT_VERSION,
    ...proven,
    operation: toHex(operation),
    reply: replyToJson(reply),
  };
  // Not enumerable, because a saved receipt has the version only in its certified bytes.
  return Object.defineProperty(receipt, "version", { value: version });
}

/** Verifies a receipt offline, and returns what it proves. Throws {@link InvalidReceiptError}. */
export async function checkReceipt(json: unknown, cluster: ClusterDescription): Promise<VerifiedReceipt> {
  const { named, operation, reply } = parseReceipt(json);
  const identity = toHex(cluster.cluster);
  if (named !== identity)
    throw new InvalidReceiptError(`the receipt names the cluster ${named}, and this cluster is ${identity}`);
  if (cluster.replyScheme.kind === "plain" && reply.epochs === undefined && cluster.earlier === undefined)
    throw new InvalidReceiptError("this cluster answers without certificates, and issues no receipts");
  if (!(await verifyReply(reply, cluster))) {
    throw new InvalidReceiptError(
      'the certificate does not cover the receipt\'s "reply": the reply was changed, or is of another cluster',
    );
  }
  const given = json as Record<string, unknown>;
  const earlier = withoutDetails(reply.outcomes[0]);
  const isEarlier = earlier !== undefined && isSame(given["outcome"], earlier);
  checkSameFields(given, {
    ...toReceipt(identity, operation, reply),
    ...(isEarlier && { outcome: earlier }),
  });
  return readReply(identity, operation, reply);
}

function parseReceipt(json: unknown): { named: string; operation: Uint8Array; reply: VerifiedReply } {
  try {
    const shape = new Shape("the receipt", json);
    shape.integer("receipt", FORMAT_VERSION, FORMAT_VERSION);
    return {
      named: shape.hex("cluster", DIGEST_BYTES),
      operation: fromHex(shape.hexUpTo("operation", LIMITS.operationBytesMax)),
      reply: replyFromJson((json as Receipt).reply),
    };
  } catch (error) {
    if (!(error instanceof ShapeError)) throw error;
    throw new InvalidReceiptError(`this is no receipt that this version can read: ${error.message}`);
  }
}

function readReply(cluster: string, operation: Uint8Array, reply: VerifiedReply): VerifiedReceipt {
  const [outcome] = reply.outcomes;
  if (outcome?.stamp === undefined || reply.outcomes.length !== 1)
    throw new InvalidReceiptError('the receipt\'s "reply" does not answer one call for a receipt');
  if (outcome.stamp.operation !== digestOf(operation))
    throw new InvalidReceiptError(
      'the receipt\'s "operation" is not the one that the replicas have certified',
    );
  const { time, user } = outcome.stamp;
  // All receipts of one execution prove the same facts, so that a repeat cannot pass for a second call.
  const { seq } = outcome.first ?? reply;
  const caller = toHex(user ? userIdOf(user.organisation, user.user, digestOf) : reply.client);
  return { cluster, caller, ...user, ...describeCall(operation, outcome), time, seq };
}

/**
 * Throws unless the given receipt has exactly the fields and values that follow from the certified bytes.
 * People read those fields directly, so a changed or added field would mislead them.
 */
function checkSameFields(given: Record<string, unknown>, proven: Record<string, unknown>): void {
  const unknown = Object.keys(given).find((field) => !Object.hasOwn(proven, field));
  if (unknown !== undefined) {
    const shown = unknown.slice(0, SHOWN_NAME_LENGTH_MAX).replaceAll(/[^\x20-\x7e]/g, "?");
    throw new InvalidReceiptError(
      `the receipt has a field "${shown}", which the replicas have not certified`,
    );
  }
  const changed = Object.keys(proven).find((field) => !isSame(given[field], proven[field]));
  if (changed !== undefined)
    throw new InvalidReceiptError(`the receipt's "${changed}" is not what the replicas have certified`);
}

/** Deep equality of JSON values. 0 equals -0, because `JSON.stringify` drops the sign. */
function isSame(a: unknown, b: unknown): boolean {
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null) return a === b;
  const left = new Map(Object.entries(a));
  const right = Object.entries(b);
  if (Array.isArray(a) !== Array.isArray(b) || left.size !== right.length) return false;
  return right.every(([key, value]) => isSame(left.get(key), value));
}
