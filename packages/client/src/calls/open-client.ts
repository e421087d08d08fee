import { rulesOf } from "@destiny/core/kernel/rules";
import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import { runningMillis } from "@destiny/system/time/running-time";
import { LinkPool } from "../links/link-pool.ts";
import type { OpenLocalLink } from "../links/local-links.ts";
import { openProofVerifier } from "../proof-verifier.ts";
import { Client } from "./client.ts";
import { type ConnectOptions, withDefaults } from "./connect-options.ts";
import { drawSeed, firstCoordinator } from "./nearest.ts";

const SEED_BYTES = 32;

/**
 * Connects to a cluster. Rejects with {@link ConnectError} if too few replicas answer in time, with
 * `RangeError` for options out of range, and with `ConfigurationError` if the cluster's keys are invalid.
 * A client in a replica's process passes `openLocalLink`. Its certified reads still use connections.
 */
export async function openClient(options: ConnectOptions, openLocalLink?: OpenLocalLink): Promise<Client> {
  const { cluster } = options;
  const begun = runningMillis();
  const full = withDefaults(options);
  const seed = options.seed ?? (await drawSeed(cluster, full));
  if (seed.length !== SEED_BYTES)
    throw new RangeError(`a client's seed has ${SEED_BYTES} bytes, not ${seed.length}`);
  const key = openEd25519().keyFromSeed(seed);
  const hasNewKey = options.seed === undefined;
  const choosesFirst = !hasNewKey && rulesOf(cluster).clientSessions && options.awaitReplicas !== false;
  const first = choosesFirst ? await firstCoordinator(cluster, full, key) : undefined;
  const opened =
    options.proofs === undefined
      ? await openProofVerifier(cluster, options.log)
      : { proofs: options.proofs, close: async () => undefined };
  const pool = options.links ?? new LinkPool(cluster, options.pool);
  const shared = {
    cluster,
    pool,
    onEpoch: options.onEpoch,
    openLocalLink,
    sharesLinks: options.links !== undefined,
    proofs: opened.proofs,
    release: opened.close,
  };
  const connectMillis = Math.max(1, full.connectMillis - (runningMillis() - begun));
  const client = new Client({ ...shared, options: { ...full, connectMillis }, key, hasNewKey, first });
  try {
    client.start();
    if (options.awaitReplicas !== false) await client.reached();
    if (!hasNewKey) client.seekNearest();
    return client;
  } catch (error) {
    await client.close();
    throw error;
  }
}
