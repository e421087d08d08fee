import { randomBytes } from "node:crypto";
import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import { defaultCoordinatorOf } from "@destiny/core/replica/state/clients/client-table";
import { type ClientId, sessionOf } from "@destiny/core/wire/clients/client-id";
import type { Preamble } from "@destiny/core/wire/statement";
import type { Ed25519 } from "@destiny/crypto/signatures/ed25519";
import type { ClusterDescription } from "../cluster-description.ts";
import { drawSession } from "../links/client-identity.ts";
import { RequestSigner } from "../session/requests/request-signer.ts";
import type { SessionOptions } from "../session/requests/session-port.ts";
import { Timestamps } from "../session/requests/timestamps.ts";
import { type ClientKey, immediateKeyOf } from "../users/client-key.ts";
import type { FullOptions } from "./connect-options.ts";

/**
 * Returns the options of a client's session in one epoch. `first` is the id of the replica to dial first; or
 * the client's key, in which case the key's default coordinator is dialled first.
 */
export function sessionOptionsOf(
  cluster: ClusterDescription,
  options: FullOptions,
  first: ReplicaId | Digest,
): SessionOptions {
  const { epoch = 0, faults, replyScheme, pipeline } = cluster;
  return {
    epoch,
    faults,
    plainReplies: replyScheme.kind === "plain",
    firstReplica: typeof first === "number" ? first : defaultCoordinatorOf(first, faults.n),
    admissionAdvice: options.admissionAdvice,
    leavesSlow: options.leavesSlow,
    followsAdvice: options.followsAdvice,
    pipeline: Math.min(options.pipeline, pipeline),
    distantPipeline: Math.min((options.hasFixedPipeline === true ? 1 : 2) * options.pipeline, pipeline),
    retryMicros: options.retryMillis * 1000,
    retryMaxMicros: options.retryMaxMillis * 1000,
  };
}

/** The wall clock in milliseconds, and the randomness, of a connection. A simulation has its own. */
export interface Sources {
  readonly clock?: () => number;
  /** Verifies the signatures of hosts. */
  readonly verify?: Ed25519["verify"];
  readonly randomBytes: (length: number) => Uint8Array;
}

/**
 * Creates the signer of a connection, with a session that starts at `first`. `first` may also be a probe, whose
 * session is then continued.
 */
export function createSigner(
  { cluster, key }: { cluster: Preamble; key: ClientKey },
  first: ReplicaId | Digest | { readonly client: ClientId },
  sources: Sources = { randomBytes },
): RequestSigner {
  const session =
    typeof first === "object"
      ? sessionOf(first.client)
      : drawSession(first, sources.randomBytes, key.user !== undefined);
  return new RequestSigner(
    cluster,
    immediateKeyOf(key),
    new Timestamps(sources.clock ?? key.user?.clock),
    session,
  );
}

/**
 * Translates a replica id of the epoch `previous` to the epoch `next`. The replica is recognised by its
 * certificate; if that certificate is gone, the id stays the same. Returns undefined if `next` has no such
 * id, or if `replica` is not a number.
 */
export function positionIn(
  next: ClusterDescription,
  previous: ClusterDescription,
  replica: unknown,
): ReplicaId | undefined {
  if (typeof replica !== "number") return undefined;
  if (next === previous) return replica;
  const fingerprint = previous.replicas[replica]?.fingerprint;
  return (next.replicas.find((each) => each.fingerprint === fingerprint) ?? next.replicas[replica])?.id;
}
