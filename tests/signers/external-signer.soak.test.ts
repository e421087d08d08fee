// The life of one cluster, in order. It is founded with signers on disk (r0, r2) and a signer in memory (r1).
import { cpSync, existsSync, renameSync, rmSync } from "node:fs";
import type { Client } from "@destiny/client/calls/client";
import { openClient } from "@destiny/client/calls/open-client";
import { parseClusterDescription } from "@destiny/client/cluster-description";
import { toHex } from "@destiny/core/wire/hex";
import { loadReplicaConfiguration } from "@destiny/node/configuration/replica-configuration";
import { instanceCountOf } from "@destiny/node/genesis/genesis";
import { openMemorySigner } from "@destiny/signer/attested/memory-signer";
import type { SignerCard } from "@destiny/signer/card";
import { SignerTlsServer } from "@destiny/signer/connection/tls-server";
import { NODE_CRYPTOGRAPHY as cryptography } from "@destiny/signer/cryptography";
import { boundKey, drawExternalKeys } from "@destiny/signer/external-keys";
import { afterAll, beforeEach, expect, onTestFailed, test, vi } from "vitest";
import { KeyValueClient } from "../support/clients/key-value-client.ts";
import { followAndAudit } from "../support/clusters/audited.ts";
import { LOOPBACK, SignerBed } from "../support/signers/signer-bed.ts";
import { until } from "../support/until.ts";

vi.setConfig({ testTimeout: 300_000 });
const bed = await SignerBed.open();
const acknowledged: string[] = [];
let client: Client | undefined;
let inMemory: SignerTlsServer | undefined;
let hasFailed = false;

beforeEach(({ skip }) => {
  if (hasFailed) skip();
  onTestFailed(() => {
    hasFailed = true;
    process.stderr.write(bed.outputs);
  });
});

afterAll(async () => {
  await Promise.all([client?.close(), inMemory?.close(), bed.close()]);
});

async function write(count = 5): Promise<void> {
  for (let i = 0; i < count; i += 1) {
    const key = `key-${acknowledged.length}`;
    await new KeyValueClient(client as Client).put(key, key);
    acknowledged.push(key);
  }
}

/** Writes until `work` has ended. */
async function underLoad(work: Promise<unknown>): Promise<void> {
  let isDone = false;
  const done = work.finally(() => (isDone = true));
  done.catch(() => undefined);
  while (!isDone) await write(1);
  await done;
}

function serves(name: string, epoch = 0): Promise<void> {
  return until(`${name} serves in epoch ${epoch}`, async () => {
    const status = await bed.status(name);
    return (
      status.role === "member" &&
      status.epoch?.number === epoch &&
      status.admittedWith !== null &&
      status.lag === 0
    );
  });
}

/** Shows that a replica votes: commands are ordered while `other` is stopped. */
async function votes(name: string, other: string, epoch = 0): Promise<void> {
  await serves(name, epoch);
  await bed.exit(other, "SIGTERM");
  await write();
  bed.startReplica(other);
  await serves(other, epoch);
}

const bootEpochOf = (signer: string): number => bed.json<SignerCard>(`${signer}/signer-card.json`).bootEpoch;

async function startInMemory({ secrets, tls, card }: ReturnType<typeof drawExternalKeys>): Promise<void> {
  const { preamble, self, genesis } = loadReplicaConfiguration(bed.path("r1"));
  const cluster = toHex(preamble.cluster);
  const hostCertificate = self.certificate.fingerprint;
  const key = boundKey(secrets, {
    cluster,
    hostCertificate,
    replica: 1,
    instances: instanceCountOf(genesis),
  });
  const signer = openMemorySigner(key, { cryptography, onFailure() {} });
  let hosts = 0;
  const quiet = { log() {}, onFailure() {}, markServed: () => ++hosts > 1 };
  inMemory = await SignerTlsServer.listen({ signer, tls, listen: card.address, hostCertificate, ...quiet });
}

async function replaceSigner(name: string, member: number, lost: string, signer: string): Promise<void> {
  await bed.exit(lost, "SIGKILL");
  expect(await bed.exit(name)).toBe(1);
  await bed.newSigner(signer);
  await bed.destiny(`signer bind --dir ${signer} --cluster cluster/client.json --replica ${member}`);
  await bed.startSigner(signer);
  const card = `${signer}/signer-card.json`;
  cpSync(bed.path(card), bed.path(`${name}/signer-card.json`));
  bed.startReplica(name);
  await bed.says(name, "the new signer awaits approval");
  await write();
  await until("the status says what is awaited", async () =>
    Boolean((await bed.status(name)).awaitedApproval),
  );
  expect((await bed.status(name)).admittedWith).toBeNull();
  expect((await bed.status("r1")).signers?.[member]).toEqual({
    bootEpoch: bootEpochOf(lost),
    external: true,
  });

  await bed.exit(name, "SIGKILL");
  const approver = `--cluster cluster/client.json --key admin.key --out ${signer}.json`;
  await bed.destiny(`signer approve ${card} --replica ${member} ${approver}`);
  await bed.destiny(`signer use ${card} --approval ${signer}.json --config ${name}`);
  bed.startReplica(name);
  const isInForce = async () => (await bed.status("r1")).signers?.[member]?.bootEpoch === bootEpochOf(signer);
  await until("the signer is admitted", isInForce);
}

test("a replica waits for its signer, stops meanwhile when told to, and serves once the signer runs", async () => {
  const keys = drawExternalKeys(
    { tier: "T3", address: { host: LOOPBACK, port: bed.ports() }, scheme: "list" },
    cryptography,
  );
  bed.writeJson("t3.json", keys.card);
  const [admin] = /[0-9a-f]{64}/.exec(await bed.destiny("key new admin.key")) ?? [];
  for (const signer of ["s0", "first2"]) await bed.newSigner(signer);
  for (const [i, signer] of ["s0/signer-card.json", "t3.json", "first2/signer-card.json"].entries())
    await bed.destiny(
      `keys --dir r${i} --host ${LOOPBACK} --base-port ${bed.ports()} --founding --protocol destiny --admin ${admin} --signer ${signer}`,
    );
  await bed.destiny(
    "assemble r0/member.json r1/member.json r2/member.json --dir cluster --anyone --history clients",
  );
  for (const name of ["r0", "r1", "r2"]) await bed.destiny(`accept cluster/genesis.json --config ${name}`);
  for (const signer of ["s0", "first2"])
    await bed.destiny(`signer bind --dir ${signer} --genesis cluster/genesis.json`);
  await bed.startSigner("first2");

  bed.startReplica("r0");
  await bed.says("r0", "refuses connections: run destiny signer start");
  expect(await bed.exit("r0", "SIGTERM")).toBe(0);
  for (const name of ["r0", "r1", "r2"]) bed.startReplica(name);
  await bed.says("r0", "waiting for the external signer");
  await Promise.all([bed.startSigner("s0"), startInMemory(keys)]);
  await Promise.all(["r0", "r1", "r2"].map((name) => serves(name)));
  client = await openClient({
    cluster: parseClusterDescription(bed.json("cluster/client.json")),
    deadlineMillis: 120_000,
  });
  await write();
  expect(await bed.status("r0")).toMatchObject({ trust: "T2", externalSigner: true, awaitedApproval: null });
  expect(["r0", "r1", "r2"].filter((name) => existsSync(bed.path(`${name}/signer`)))).toEqual([]);
});

test("a replica ends with status 1 when its signer is killed or silent, and votes again after a restart", async () => {
  await underLoad(write(1).then(() => bed.exit("s0", "SIGKILL")));
  expect(await bed.exit("r0")).toBe(1);
  bed.startReplica("r0");
  await bed.startSigner("s0");
  await serves("r0");
  bed.program("s0").child.kill("SIGSTOP");
  expect(await bed.exit("r0")).toBe(1);
  expect(bed.program("r0").output).toContain("has not answered for 10 s");
  bed.program("s0").child.kill("SIGCONT");
  bed.startReplica("r0");
  await votes("r0", "r2");
});

test("commands for a stopped replica ask its signer, and leave a running replica's connection alone", async () => {
  await expect(bed.destiny("compact r0")).rejects.toThrow();
  cpSync(bed.path("r0"), bed.path("copy"), { recursive: true });
  await expect(bed.destiny("roll-back copy")).rejects.toThrow("from another folder");
  await write();
  expect(bed.program("r0").child.exitCode).toBeNull();

  await bed.exit("r0", "SIGKILL");
  expect(await bed.destiny("export --config r0 --out r0.export")).not.toContain("its last second");
  await bed.destiny("compact r0");
  await bed.exit("s0", "SIGTERM");
  await expect(bed.destiny("roll-back r0")).rejects.toThrow("refuses connections");
  await bed.startSigner("s0");
  await bed.destiny("roll-back r0");
  expect(existsSync(bed.path("r0/signer"))).toBe(false);
});

test("an old store is refused beside a signer on disk, and can be exported", async () => {
  cpSync(bed.path("r0"), bed.path("old"), { recursive: true });
  bed.startReplica("r0");
  await votes("r0", "r2");
  await bed.exit("r0", "SIGTERM");
  bed.startReplica("old");
  expect(await bed.exit("old")).toBe(2);
  expect(bed.program("old").output).toContain("is an old copy");
  expect(await bed.destiny("export --config old --out old.export")).toContain("is an old copy");
  bed.startReplica("r0");
  await serves("r0");
});

test("beside a signer in memory a killed replica goes on, an old store is refused, and an empty one is filled", async () => {
  await underLoad(write(1).then(() => bed.exit("r1", "SIGKILL")));
  cpSync(bed.path("r1/data"), bed.path("old-data"), { recursive: true });
  bed.startReplica("r1");
  await votes("r1", "r0");
  await write();
  await bed.exit("r1", "SIGKILL");
  rmSync(bed.path("r1/data"), { recursive: true });
  renameSync(bed.path("old-data"), bed.path("r1/data"));
  bed.startReplica("r1");
  expect(await bed.exit("r1")).toBe(2);
  expect(bed.program("r1").output).toContain("else move data/ away");
  rmSync(bed.path("r1/data"), { recursive: true });
  bed.startReplica("r1");
  await votes("r1", "r2");
});

test("a lost signer is replaced only with approval, and restarts, exports and audits execute its readmission", async () => {
  await replaceSigner("r0", 0, "s0", "s0b");
  await votes("r0", "r2");
  await bed.exit("r0", "SIGKILL");
  await bed.destiny("export --config r0 --out admitted.export");
  bed.startReplica("r0");
  await serves("r0");
  await followAndAudit(bed.path("cluster"));
});

test.each([
  { name: "r2", member: 2, signer: "s2", epoch: 1 },
  { name: "r0", member: 0, signer: "s0c", epoch: 2 },
])(
  "rotate gives $name the external signer $signer, once that signer runs",
  async ({ name, member, signer, epoch }) => {
    const card = `--signer ${signer}/signer-card.json`;
    await bed.newSigner(signer);
    await bed.destiny(`keys --dir ${name} ${card}`);
    await bed.destiny(`signer bind --dir ${signer} --member ${name}/next/member.json`);
    const rotation = bed.destiny(
      `rotate ${member} ${name}/next/member.json ${card} --dir cluster --key admin.key`,
    );
    await until("the replica is not ready", async () =>
      /refuses connections/.test((await bed.status(name)).change?.unready ?? ""),
    );
    await bed.startSigner(signer);
    await rotation;
    await votes(name, "r1", epoch);
    expect(await bed.status(name)).toMatchObject({ trust: "T2", bootEpoch: bootEpochOf(signer) });
    const left = ["signer", "next", "signer-approvals.json"].filter((file) =>
      existsSync(bed.path(`${name}/${file}`)),
    );
    expect(left).toEqual([]);
  },
);

test("a lost signer is replaced in a later epoch", async () => {
  await replaceSigner("r2", 2, "s2", "s2b");
  await votes("r2", "r0", 2);
});

test("a new machine joins once its signer runs, and nothing acknowledged is lost", async () => {
  const card = "--signer s3/signer-card.json";
  await bed.newSigner("s3");
  await bed.destiny(
    `keys --dir r3 --host ${LOOPBACK} --base-port ${bed.ports()} --cluster cluster/client.json ${card}`,
  );
  await bed.destiny("signer bind --dir s3 --member r3/member.json");
  bed.startReplica("r3");
  await bed.says("r3", "waiting for a change");
  const change = bed.destiny(`replace 2 r3/member.json ${card} --dir cluster --key admin.key`);
  await bed.says("r3", "refuses connections");
  await bed.startSigner("s3");
  await change;
  expect(await bed.exit("r2")).toBe(0);
  expect(bed.program("r2").output).toContain("Stop its external signer");
  await votes("r3", "r0", 3);
  const store = new KeyValueClient(client as Client);
  for (const key of acknowledged) expect((await store.get(key)).value, key).toBeDefined();
});
