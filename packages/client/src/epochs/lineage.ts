import { ShapeError } from "@destiny/core/kernel/json-shape";
import type { ClusterDescription } from "../cluster-description.ts";
import { EpochChain } from "./epoch-chain.ts";
import { fromBase64 } from "./epoch-page.ts";
import { mayVouch, type Voucher, vouchersOf } from "./vouching.ts";

/**
 * The handovers (proofs that epochs have ended) that lead from an earlier `client.json` to the keys of a
 * proof. Bytes are in base64, as in the answer to `GET /epochs`.
 */
export interface Lineage {
  /** The genesis, for a `client.json` that names no administrators. */
  readonly identity?: string | undefined;
  readonly handovers: readonly string[];
}

/** Reads a lineage from parsed JSON. Throws `ShapeError`. */
export function readLineage(json: unknown): Lineage {
  const { identity, handovers }: Record<string, unknown> = Object(json);
  const isList = Array.isArray(handovers) && handovers.every((each) => typeof each === "string");
  if (!isList || !(identity === undefined || typeof identity === "string"))
    throw new ShapeError('"epochs" must have a list of "handovers" in base64');
  return { ...(identity !== undefined && { identity }), handovers };
}

/**
 * Verifies a lineage against a trusted description, and returns the description of the newest proven epoch.
 * An invalid handover and all later ones are ignored.
 */
export async function followLineage(
  cluster: ClusterDescription,
  lineage: Lineage | undefined,
): Promise<ClusterDescription> {
  if (lineage === undefined) return cluster;
  const chain = new EpochChain(cluster);
  await chain.tryExtend({
    identity: fromBase64(lineage.identity ?? ""),
    handovers: lineage.handovers.map(fromBase64),
  });
  return chain.current;
}

/**
 * Returns the oldest epoch in the description under whose keys a saved proof is valid, or null if there is
 * none. `holds` verifies the proof under one epoch's keys. An epoch that ended before the proof's slot
 * (`slotIn`) is skipped.
 */
export async function findVoucher(
  cluster: ClusterDescription,
  slotIn: (voucher: Voucher) => number,
  holds: (epoch: ClusterDescription) => Promise<boolean | null>,
): Promise<Voucher | null> {
  for (const voucher of vouchersOf(cluster)) {
    const { epoch, faults, replyScheme, checkpointScheme, hostKeys } = voucher;
    const keys = { ...cluster, epoch, faults, replyScheme, checkpointScheme, hostKeys };
    if (mayVouch(cluster, epoch, slotIn(voucher)) && (await holds(keys)) === true) return voucher;
  }
  return null;
}
