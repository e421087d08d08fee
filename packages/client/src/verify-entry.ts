import { decodeProvenEntry, openProvenEntry } from "@destiny/core/replica/proven-entry";
import type { CheckpointProof } from "@destiny/core/wire/messages";
import { DecodeError } from "@destiny/core/wire/reader";
import { encodeUtf8 } from "@destiny/core/wire/utf8";
import { digestOf } from "@destiny/crypto/hash/sha256";
import type { ClusterDescription } from "./cluster-description.ts";
import { ConnectError, UnprovenError } from "./errors.ts";
import { isQuorumCheckpoint, type ProofVerifier, withProofs } from "./proof-verifier.ts";

const DEADLINE_MILLIS = 30_000;

export interface FetchEntryOptions {
  /** How long the replica may take: 30,000. */
  readonly deadlineMillis?: number;
  /** An open verifier to use instead of a temporary one. */
  readonly verifier?: ProofVerifier;
}

/** The value of a key after a slot of the global order. */
export interface ProvenValue {
  readonly seq: number;
  /** Undefined if the key had no value. */
  readonly value: Uint8Array | undefined;
}

/**
 * Verifies the response of a replica's `GET /proof/KEY` offline. Returns the proven value, or null if the
 * proof is invalid. The read is not ordered, so the value is as old as the replica's last checkpoint. Passing
 * `verifier` avoids opening a new one. Only clusters with proven replies have such proofs.
 */
export async function verifyEntry(
  key: string,
  proof: Uint8Array,
  cluster: ClusterDescription,
  verifier?: ProofVerifier,
): Promise<ProvenValue | null> {
  if (cluster.faults.kind !== "hybrid")
    return verifyWith(key, proof, (checkpoint) => isQuorumCheckpoint(checkpoint, cluster));
  return withProofs(cluster, verifier, (proofs) =>
    verifyWith(key, proof, ({ seq, root, aggregate }) => proofs.isCheckpoint(seq, root, aggregate)),
  );
}

/**
 * Reads a key from one replica's gateway and verifies the proof. The replica need not be trusted, and
 * executes nothing. Throws {@link ConnectError} if the gateway does not answer, and {@link UnprovenError} if
 * the proof is missing or invalid.
 */
export async function fetchEntry(
  gateway: string | URL,
  key: string,
  cluster: ClusterDescription,
  { deadlineMillis = DEADLINE_MILLIS, verifier }: FetchEntryOptions = {},
): Promise<ProvenValue> {
  const base = new URL(gateway);
  // A proxy may serve the gateway under a prefix.
  const prefix = base.pathname.replace(/\/+$/, "");
  const url = new URL(`${prefix}/proof/${encodeURIComponent(key)}`, base);
  const address = `${url.origin}${prefix}`;
  const response = await fetch(url, { signal: AbortSignal.timeout(deadlineMillis) }).catch((error: Error) => {
    // The message of a `fetch` error is generic; the actual reason is in its cause.
    const { message } = error.cause instanceof Error ? error.cause : error;
    throw new ConnectError(`no gateway answers at ${address}: ${message}`);
  });
  if (!response.ok) throw new UnprovenError(`${address} gives no proof: ${await reasonOf(response)}`);
  const proven = await verifyEntry(key, new Uint8Array(await response.arrayBuffer()), cluster, verifier);
  if (proven !== null) return proven;
  const keys = cluster.faults.kind === "hybrid" ? cluster.replyScheme : cluster.checkpointScheme;
  const hasKeys = keys !== undefined && keys.kind !== "plain";
  const reason = hasKeys
    ? "the proof is wrong"
    : "this cluster's client.json has no keys to verify checkpoints";
  throw new UnprovenError(`${address}: ${reason}`);
}

/** Returns the gateway's error message, or else the HTTP status. */
async function reasonOf(response: Response): Promise<string> {
  const text = await response.text();
  try {
    return (JSON.parse(text) as { error: { message: string } }).error.message;
  } catch {
    return `HTTP status ${response.status}`;
  }
}

async function verifyWith(
  key: string,
  proof: Uint8Array,
  isCertified: (checkpoint: CheckpointProof) => Promise<boolean>,
): Promise<ProvenValue | null> {
  try {
    const entry = decodeProvenEntry(proof);
    const value = openProvenEntry(entry, encodeUtf8(key), digestOf);
    return (await isCertified(entry.checkpoint)) ? { seq: entry.checkpoint.seq, value } : null;
  } catch (error) {
    if (error instanceof DecodeError) return null;
    throw error;
  }
}
