import { randomBytes } from "node:crypto";
import { helloStatement } from "@destiny/core/wire/statement";
import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import { ExternalKey } from "../keys/external-key.ts";
import type { ClientKey } from "../users/client-key.ts";
import type { ConnectOptions } from "./connect-options.ts";

const SEED_BYTES = 32;

/**
 * The key that the options name, or a new one. A signing function is tried once, and may take `millis` for
 * this first signature. Rejects with `RangeError` or `SigningError`.
 */
export async function openKey(
  { cluster, seed, signer, log }: ConnectOptions,
  millis: number,
): Promise<ClientKey> {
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
