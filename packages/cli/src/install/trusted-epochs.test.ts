import { cpSync, rmSync } from "node:fs";
import { join } from "node:path";
import { present } from "@destiny/core/kernel/invariant";
import { statementOf } from "@destiny/core/wire/claim";
import { toHex } from "@destiny/core/wire/hex";
import { encodeHandover, handoverClaim } from "@destiny/core/wire/members/handover";
import { digestOfReconfiguration } from "@destiny/core/wire/members/reconfiguration";
import { toDigest } from "@destiny/core/wire/reader";
import { approvalStatement } from "@destiny/core/wire/statement";
import { CheckQueue } from "@destiny/crypto/bls/check-queue";
import { openBls } from "@destiny/crypto/bls/open";
import { openScheme } from "@destiny/crypto/certificates/keys";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import { saveHandover } from "@destiny/node/configuration/chain-files";
import { readClientKey } from "@destiny/node/configuration/key-files";
import { loadReplicaConfiguration, openReplyShares } from "@destiny/node/configuration/replica-configuration";
import { encodeDescription } from "@destiny/node/genesis/description";
import { clusterOf, preambleOf } from "@destiny/node/genesis/genesis";
import type { InitialCluster } from "@destiny/operator/init/init-cluster";
import { makeCluster } from "@destiny/testkit/node/cluster-files";
import { expect, onTestFinished, test } from "vitest";
import { PLACES } from "./system.ts";
import { epochsOfInstalled, keepEpochs } from "./trusted-epochs.ts";

/** The handover that ends the first epoch. */
async function handoverOf({ genesis, directory, replicaDirectories }: InitialCluster) {
  const backend = openBls(() => undefined);
  const preamble = preambleOf(genesis);
  const description = encodeDescription({ ...genesis, epoch: 1, identity: toHex(clusterOf(genesis)) });
  const change = { epoch: 1, serial: 1, description, required: [] };
  const digest = digestOfReconfiguration(change, digestOf);
  const key = openEd25519().keyFromSeed(readClientKey(join(directory, "admin.key")));
  const signature = key.sign(approvalStatement(preamble, digest));
  const approvals = [{ key: toDigest(key.publicKey), signature, valid: null }];
  const ending = { slot: 3, state: digestOf(), approved: { change, digest, approvals } };
  const statement = statementOf(handoverClaim(ending, digestOf), preamble, digestOf);
  const shares = replicaDirectories.map((each, signer) => ({
    signer,
    share: openReplyShares(loadReplicaConfiguration(each), backend).signSync(statement),
  }));
  const scheme = await openScheme(backend, new CheckQueue(backend), genesis.schemes.replies);
  return { ...ending, aggregate: present((await scheme.combine(statement, shares)).certificate, "signed") };
}

test("root takes only certified changes from the replica's folder, and forgets none", async () => {
  const cluster = await makeCluster({ schemes: { commits: "list", replies: "list" } });
  const root = cluster.directory;
  onTestFinished(() => rmSync(root, { recursive: true }));
  const folder = join(root, PLACES.replica);
  cpSync(join(root, "replica-0"), folder, { recursive: true });
  const repeat = async (genesis?: string): Promise<number> => {
    const trusted = await epochsOfInstalled(root, genesis);
    keepEpochs(root, trusted, false);
    return trusted.epochs.newest.epoch ?? 0;
  };
  await expect(repeat()).rejects.toThrow("a copy of your own with --genesis");
  expect(await repeat(join(root, "genesis.json"))).toBe(0);

  const handover = await handoverOf(cluster);
  saveHandover(folder, 1, encodeHandover({ ...handover, slot: 4 }));
  await expect(repeat()).rejects.toThrow(/1\.handover does not follow from .* have not certified/);
  saveHandover(folder, 1, encodeHandover(handover));
  expect(await repeat()).toBe(1);
  rmSync(join(folder, "epochs"), { recursive: true });
  expect(await repeat()).toBe(1);
});
