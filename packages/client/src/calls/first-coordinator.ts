import type { ReplicaId } from "@destiny/core/kernel/ids";
import { rulesOf } from "@destiny/core/kernel/rules";
import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import { LinkPool } from "../links/link-pool.ts";
import type { ClientParts } from "./client-parts.ts";
import type { ConnectOptions, FullOptions } from "./connect-options.ts";
import { type Distances, type Probe, probeNearest, seedFor } from "./nearest.ts";

interface Placement extends Pick<ClientParts, "key" | "first"> {
  readonly probe?: Probe | undefined;
  readonly distances?: Distances | undefined;
}

/**
 * Gives a new client its first coordinator, for which a new key may be drawn again.
 * If the client has a `pool` of its own, it can continue
 * the session and the link of the `probe` that has found that coordinator, which saves three round trips.
 */
export async function placeClient(
  { cluster, awaitReplicas }: ConnectOptions,
  { coordinator, connectMillis }: FullOptions,
  { key, hasNewKey }: Pick<ClientParts, "key" | "hasNewKey">,
  pool: LinkPool | undefined,
): Promise<Placement> {
  const { clientSessions } = rulesOf(cluster);
  const mayChoose = hasNewKey || (clientSessions && awaitReplicas !== false);
  if (coordinator === "assigned" || !mayChoose) return { key, first: undefined };

  const placeAt = (first: ReplicaId | undefined) =>
    hasNewKey && first !== undefined
      ? { key: openEd25519().keyFromSeed(seedFor(first, cluster.faults.n)), first: undefined }
      : { key, first };
  if (coordinator !== "nearest") return placeAt(coordinator);
  const signal = AbortSignal.timeout(Math.ceil(connectMillis / 2));
  const continues = clientSessions && pool?.epochs.epoch === (cluster.epoch ?? 0);
  const probe = await probeNearest({ cluster, key, signal, pool: continues ? pool : new LinkPool(cluster) });
  const distances = probe?.distances;
  if (continues) return { key, first: probe?.replica, probe, distances };
  probe?.link?.close();
  return { ...placeAt(probe?.replica), distances };
}
