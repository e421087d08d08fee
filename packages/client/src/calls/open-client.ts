import { randomBytes } from "node:crypto";
import { toHex } from "@destiny/core/wire/hex";
import { helloStatement } from "@destiny/core/wire/statement";
import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import { runningMillis } from "@destiny/system/time/running-time";
import { admissionAdvice, LIBRARY_WORDS } from "../admission-advice.ts";
import { shareVerifier } from "../epochs/shared-verifiers.ts";
import { ExternalKey } from "../keys/external-key.ts";
import { LinkPool } from "../links/link-pool.ts";
import type { OpenLocalLink } from "../links/local-links.ts";
import type { ClientKey } from "../users/client-key.ts";
import { Client } from "./client.ts";
import type { ClientParts } from "./client-parts.ts";
import type { FullOptions } from "./connect-options.ts";
import { type ConnectOptions, withDefaults } from "./connect-options.ts";
import type { Distances, Probe } from "./nearest.ts";
import { probeNearest } from "./nearest.ts";
import { openUser, submitAsUser } from "./open-user.ts";

const SEED_BYTES = 32;

interface Placement extends Pick<ClientParts, "first"> {
  readonly probe?: Probe | undefined;
  readonly distances?: Distances | undefined;
}

/**
 * Connects to a cluster. Rejects with {@link ConnectError} if too few replicas answer in time, with
 * `RangeError` for options out of range, and with `ConfigurationError` if the cluster's keys are invalid.
 * A client in a replica's process passes `openLocalLink`. Its certified reads still use connections.
 */
export async function openClient(options: ConnectOptions, openLocalLink?: OpenLocalLink): Promise<Client> {
  const { cluster } = options;
  const full = withDefaults(options);
  const pool = options.links ?? new LinkPool(cluster, options.pool);
  const sharesLinks = options.links !== undefined && options.links.isExclusive !== true;
  const isOwnPool = !sharesLinks && openLocalLink === undefined && pool instanceof LinkPool;
  const hasNewKey = options.seed === undefined && options.signer === undefined;
  const key = await openKey(options, full.connectMillis);
  const user = await openUser(options, key, full.connectMillis);
  key.user = user;
  const begun = runningMillis();
  const ownPool = isOwnPool ? pool : undefined;
  const { probe, distances, first } = await placeClient(options, full, { key, hasNewKey }, ownPool);
  let client: Client | undefined;
  const verifier = options.proofs === undefined ? shareVerifier(cluster, options.log) : undefined;
  try {
    const proofs = options.proofs ?? (await verifier?.opened) ?? null;
    const release = async (): Promise<void> => {
      user?.stop();
      distances?.close();
      await verifier?.release();
    };
    const shared = { cluster, pool, onEpoch: options.onEpoch, openLocalLink, sharesLinks, proofs, release };
    const connectMillis = Math.max(1, full.connectMillis - (runningMillis() - begun));
    client = new Client(
      {
        ...shared,
        key,
        first,
        options: { ...full, connectMillis, admissionAdvice: adviceFor(options, key) },
      },
      probe,
    );
    if (client.cluster === cluster) distances?.passTo(client.ranking);
    startRenewals(client);
    client.start();
    // The session now holds the link, and must be able to close it at the end of the epoch.
    probe?.link?.close();
    if (options.awaitReplicas !== false) await client.reached();
    if (!hasNewKey) client.seekNearest();
    return client;
  } catch (error) {
    probe?.link?.close();
    await client?.close();
    await verifier?.release();
    throw error;
  }
}

function adviceFor({ seed, signer, words = LIBRARY_WORDS }: ConnectOptions, key: ClientKey): string {
  return admissionAdvice((seed ?? signer) && toHex(key.publicKey), words);
}

function startRenewals(client: Client): void {
  client.key.user?.start((registration, signal) =>
    submitAsUser(client, { type: "register", registration }, { signal }),
  );
}

/**
 * Gives a new client its first coordinator.
 * If the client has a `pool` of its own, it can continue
 * the session and the link of the `probe` that has found that coordinator, which saves three round trips.
 */
async function placeClient(
  { cluster, awaitReplicas }: ConnectOptions,
  { coordinator, connectMillis }: FullOptions,
  { key, hasNewKey }: { readonly key: ClientKey; readonly hasNewKey: boolean },
  pool: LinkPool | undefined,
): Promise<Placement> {
  if (typeof coordinator === "number") return { first: coordinator };
  // A client with a given key that does not wait for the replicas seeks the nearest one later.
  if (coordinator === "assigned" || (!hasNewKey && awaitReplicas === false)) return { first: undefined };
  const signal = AbortSignal.timeout(Math.ceil(connectMillis / 2));
  const continues = pool?.epochs.epoch === (cluster.epoch ?? 0);
  const probe = await probeNearest({ cluster, key, signal, pool: continues ? pool : new LinkPool(cluster) });
  const distances = probe?.distances;
  if (continues) return { first: probe?.replica, probe, distances };
  probe?.link?.close();
  return { first: probe?.replica, distances };
}

/**
 * The key that the options name, or a new one. A signing function is tried once, and may take `millis` for
 * this first signature. Rejects with `RangeError` or `SigningError`.
 */
async function openKey({ cluster, seed, signer, log }: ConnectOptions, millis: number): Promise<ClientKey> {
  if (signer === undefined) return keyOfSeed(seed ?? randomBytes(SEED_BYTES));
  if (seed !== undefined) throw new RangeError("a client has either a seed or a signer");
  const key = new ExternalKey(signer, log);
  // No replica accepts a hello without a subject.
  await key.sign(helloStatement(cluster.cluster, new Uint8Array(0)), millis);
  return key;
}

function keyOfSeed(seed: Uint8Array): ClientKey {
  if (seed.length !== SEED_BYTES)
    throw new RangeError(`a client's seed has ${SEED_BYTES} bytes, not ${seed.length}`);
  return openEd25519().keyFromSeed(seed);
}
