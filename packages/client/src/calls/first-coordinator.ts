import { randomBytes } from "node:crypto";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { rulesOf } from "@destiny/core/kernel/rules";
import { type Ed25519Key, openEd25519 } from "@destiny/crypto/signatures/ed25519";
import type { LinkPool } from "../links/link-pool.ts";
import type { ClientParts } from "./client-parts.ts";
import type { ConnectOptions, FullOptions } from "./connect-options.ts";
import { drawNearest, type Probe, probeNearest, seedFor } from "./nearest.ts";

const SEED_BYTES = 32;

/**
 * Gives a new client its key and its first coordinator. If the client has a `pool` of its own, it can continue
 * the session and the link of the `probe` that has found that coordinator, which saves three round trips.
 */
export async function placeClient(
  { cluster, seed, awaitReplicas }: ConnectOptions,
  { coordinator, connectMillis }: FullOptions,
  pool: LinkPool | undefined,
): Promise<Pick<ClientParts, "key" | "first"> & { readonly probe?: Probe | undefined }> {
  const key = keyOf(seed ?? randomBytes(SEED_BYTES));
  const { clientSessions } = rulesOf(cluster);
  const mayChoose = seed === undefined || (clientSessions && awaitReplicas !== false);
  if (coordinator === "assigned" || !mayChoose) return { key, first: undefined };

  const placeAt = (first: ReplicaId | undefined) =>
    seed === undefined && first !== undefined
      ? { key: keyOf(seedFor(first, cluster.faults.n)), first: undefined }
      : { key, first };
  if (coordinator !== "nearest") return placeAt(coordinator);
  const signal = AbortSignal.timeout(Math.ceil(connectMillis / 2));
  if (!clientSessions || pool?.epochs.epoch !== (cluster.epoch ?? 0))
    return placeAt(await drawNearest(cluster, signal, key));
  const probe = await probeNearest({ cluster, key, signal, pool });
  return { key, first: probe?.replica, probe };
}

function keyOf(seed: Uint8Array): Ed25519Key {
  if (seed.length !== SEED_BYTES)
    throw new RangeError(`a client's seed has ${SEED_BYTES} bytes, not ${seed.length}`);
  return openEd25519().keyFromSeed(seed);
}
