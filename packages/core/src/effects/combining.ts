import type { ReplicaId } from "../kernel/ids.ts";
import { invariant } from "../kernel/invariant.ts";
import { Misbehaviour } from "../kernel/misbehaviour.ts";
import type { JobResult } from "./effects.ts";
import type { Port } from "./port.ts";

/** Holds the unverified shares that a `combine` job was given. */
export interface ShareSource {
  /** Called when the job has ended. `culprits` sent invalid shares, which the next job must not get. */
  release(culprits: readonly ReplicaId[]): void;
}

/**
 * Ends a `combine` job: tells `source` who sent invalid shares, and reports these senders. Returns the
 * certificate's aggregate, or null if too few shares were valid. `source` is null if the shares are
 * discarded.
 */
export function endCombining(result: JobResult, source: ShareSource | null, port: Port): Uint8Array | null {
  invariant(result.type === "combined", "the driver answers a combine job with a combination");
  source?.release(result.culprits);
  for (const culprit of result.culprits) port.report(culprit, Misbehaviour.BadShare);
  return result.aggregate;
}
