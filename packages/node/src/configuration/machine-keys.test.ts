import fs, { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { CheckQueue } from "@destiny/crypto/bls/check-queue";
import { openBls } from "@destiny/crypto/bls/open";
import { openScheme } from "@destiny/crypto/certificates/keys";
import { signerCryptographyOf } from "@destiny/crypto/trusted/cryptography";
import { createMachine, type DrawnKeys, drawNextKeys } from "@destiny/operator/init/create-machine";
import { type ClusterPlan, type InitialCluster, initCluster } from "@destiny/operator/init/init-cluster";
import { readSignerKey } from "@destiny/signer/folder/signer-directory";
import { openSigner } from "@destiny/signer/signer";
import { afterAll, expect, test, vi } from "vitest";
import type { Genesis } from "../genesis/genesis.ts";
import { bindSubsystem } from "../genesis/open-schemes.ts";
import { promoteNextKeys, readMachineKeys, readNextKeys, standbyKeyOf } from "./machine-keys.ts";
import { fingerprintOfCard, readMemberCard } from "./member-card.ts";
import { loadReplicaConfiguration, openReplyShares } from "./replica-configuration.ts";

const parent = mkdtempSync(join(tmpdir(), "destiny-keys-"));
const backend = openBls(() => undefined);
let folders = 0;

afterAll(async () => {
  await backend.close();
  rmSync(parent, { recursive: true });
});

function fresh(): string {
  folders += 1;
  return join(parent, `folder-${folders}`);
}

function init(plan: Partial<ClusterPlan> = {}): Promise<InitialCluster> {
  return initCluster(
    { protocol: "destiny", replicas: 3, directory: fresh(), basePort: 7_000, ...plan },
    () => undefined,
  );
}

function machineOf(
  { genesis }: InitialCluster,
  directory = fresh(),
  host = "db7.example.org",
): Promise<DrawnKeys> {
  return createMachine({ directory, cluster: { genesis, handovers: [] }, host });
}

const cluster = await init();

test("a new machine has private keys, a card that only that machine can change, and no number yet", async () => {
  const directory = fresh();
  const { card, cardPath } = await machineOf(cluster, directory);
  expect(readMachineKeys(directory)?.card).toEqual(card);
  expect(card).toMatchObject({ mesh: { host: "db7.example.org", port: 7_100 }, http: null, fastKey: null });
  for (const name of [".", "replica.key", "tls.key", "signer"])
    expect(statSync(join(directory, name)).mode & 0o077).toBe(0);
  expect(readSignerKey(join(directory, "signer"))).toMatchObject({
    instances: 0,
    bootEpoch: card.signer.bootEpoch,
  });
  expect(() => loadReplicaConfiguration(directory)).toThrow("no member yet");
  await expect(machineOf(cluster, directory)).rejects.toThrow("not empty");

  const text = readFileSync(cardPath, "utf8");
  writeFileSync(cardPath, `\uFEFF${text.replaceAll("\n", "\r\n")}`);
  expect(fingerprintOfCard(readMemberCard(cardPath))).toBe(fingerprintOfCard(card));
  writeFileSync(cardPath, text.replace("7100", "7200"));
  expect(() => readMemberCard(cardPath)).toThrow("was changed after");
});

test("a bad host and a threshold key for commits are refused, and leave nothing", async () => {
  const dealt = await init({ schemes: { commits: "threshold" } });
  const before = readdirSync(parent);
  await expect(machineOf(cluster, fresh(), "http://db7")).rejects.toThrow("is no host");
  await expect(machineOf(dealt)).rejects.toThrow("threshold key");
  expect(readdirSync(parent)).toEqual(before);
});

test("where replies have a threshold key, cards and standby keys are multi-signature keys with valid proofs", async () => {
  const large = await init({
    protocol: "dqsbft",
    replicas: 4,
    schemes: { commits: "multisig", replies: "threshold" },
  });
  const { card } = await machineOf(large);
  const configuration = loadReplicaConfiguration(large.replicaDirectories[0] as string);
  const standby = standbyKeyOf(configuration.secrets, backend).member;
  const members = [standby, card.replyKey, card.commitKey, card.fastKey ?? { publicKey: "", proof: "" }];
  const replies = { kind: "multisig", threshold: 2, members } as const;
  await openScheme(backend, new CheckQueue(backend), replies);
  expect(JSON.stringify(large.genesis)).not.toContain(standby.publicKey);
  const genesis = { ...large.genesis, schemes: { ...large.genesis.schemes, replies } };
  expect(() => openReplyShares({ ...configuration, genesis }, backend)).not.toThrow();
  expect(() => openReplyShares({ ...configuration, genesis, id: 1 }, backend)).toThrow("does not belong");
});

test("the next keys keep the addresses, are generated once, and replace the old ones after a crash at any step", async () => {
  const directory = fresh();
  cpSync(cluster.replicaDirectories[1] as string, directory, { recursive: true });
  const old = loadReplicaConfiguration(directory);
  const { card, member } = await drawNextKeys(directory);
  expect([member, card.mesh, card.client]).toEqual([1, old.self.mesh, old.self.client]);
  expect(await drawNextKeys(directory)).toMatchObject({ card, isNew: false });
  const next = readNextKeys(directory);

  const crashed = [directory];
  const { renameSync } = fs;
  const copy = (): void => {
    crashed.push(fresh());
    cpSync(directory, crashed.at(-1) as string, { recursive: true });
  };
  vi.spyOn(fs, "renameSync").mockImplementation((from, to) => {
    copy();
    renameSync(from, to);
    copy();
  });
  syncBuiltinESMExports();
  try {
    promoteNextKeys(directory);
  } finally {
    vi.restoreAllMocks();
    syncBuiltinESMExports();
  }
  expect(crashed.length).toBeGreaterThan(8);
  for (const folder of crashed) {
    if (readNextKeys(folder) !== null) promoteNextKeys(folder);
    expect(readMachineKeys(folder)).toEqual(next);
    expect(readSignerKey(join(folder, "signer")).bootEpoch).toBe(card.signer.bootEpoch);
    expect(readNextKeys(folder)).toBeNull();
  }
  expect(readdirSync(directory).sort()).toEqual([
    ".gitignore",
    "genesis.json",
    "member.json",
    "replica.json",
    "replica.key",
    "signer",
    "tls.key",
  ]);
});

test("another member's signer is refused before it advances, and a signer of a later epoch is refused too", async () => {
  const identity = (await machineOf(cluster)).card.cluster;
  const inEpoch = (epoch: number): Genesis => ({
    ...cluster.genesis,
    identity: identity ?? undefined,
    epoch,
  });
  const folder = join(cluster.replicaDirectories[2] as string, "signer");
  const served = openSigner(folder, {
    cryptography: signerCryptographyOf(openBls(() => undefined)),
    onFailure: () => undefined,
  });
  const signer: Parameters<typeof bindSubsystem>[2] = {
    get description() {
      return served.description;
    },
    advance: async (binding) => void (await served.advance(binding)),
  };
  await expect(bindSubsystem(inEpoch(2), 0, signer)).rejects.toThrow("not that of replica 0");
  expect(served.description.preamble.configuration).toBe(0);
  await bindSubsystem(inEpoch(2), 2, signer);
  await expect(bindSubsystem(inEpoch(1), 2, signer)).rejects.toThrow("is in epoch 2");
  await served.close();
});
