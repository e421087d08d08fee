import { randomBytes } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type SpawnedSigner, spawnSigner } from "@destiny/crypto/trusted/spawn";
import type { SignerCosts } from "@destiny/experiments/calibrate/modern-profile";
import { resourceUse } from "@destiny/node/operator/local/resource-use";
import { requestOfClaim } from "@destiny/signer/counters/request";
import { createSignerDirectory } from "@destiny/signer/folder/signer-directory";
import { restedMicros } from "./timing.ts";

const SIGNATURES = 1_000;
const MESSAGE = randomBytes(60);

/** Measures the processor time of a single Ed25519 signature, in the signer's process and in this process. */
export function signerCosts(): Promise<SignerCosts> {
  return withSigner(measure);
}

/** Runs `work` with a new signer and a temporary folder, and then removes both. */
export async function withSigner<T>(work: (signer: SpawnedSigner, folder: string) => Promise<T>): Promise<T> {
  const folder = mkdtempSync(join(tmpdir(), "destiny-signer-"));
  const directory = join(folder, "signer");
  createSignerDirectory(directory, {
    preamble: { cluster: "c".repeat(32), configuration: 0 },
    ...{ replica: 0, bootEpoch: 1, instances: 1, scheme: "threshold" },
    shareSecret: "01".repeat(32),
    identitySeed: "02".repeat(32),
  });
  const signer = await spawnSigner(directory, { socketPath: join(folder, "signer.sock") });
  try {
    return await work(signer, folder);
  } finally {
    await signer.close();
    rmSync(folder, { recursive: true });
  }
}

/**
 * Measures what signing costs, with requests that advance no counter. The cost of making a counter durable
 * is part of writing a record, which `store-probe.ts` measures.
 */
async function measure(signer: SpawnedSigner): Promise<SignerCosts> {
  const sign = (): Promise<unknown> =>
    signer.certify([requestOfClaim({ type: "statement", instance: 0, message: MESSAGE })]);
  // Warms up, so that the runtime has compiled the code.
  for (let i = 0; i < SIGNATURES; i += 1) await sign();
  const before = signerMicros(signer);
  const { cpu } = await restedMicros(SIGNATURES, sign);
  return { hostMicros: cpu, signerMicros: (signerMicros(signer) - before) / SIGNATURES };
}

/** The processor time that a signer has used so far. */
export function signerMicros({ pid }: SpawnedSigner): number {
  return (resourceUse(pid)?.cpuSeconds ?? 0) * 1_000_000;
}
