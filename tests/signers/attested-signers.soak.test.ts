// The commands for attested signers in packages/signer/README.md, with real processes.
// A stand-in replaces the kernel and the processor.
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { createTestChip, FIRMWARE, policyOf } from "@destiny/testkit/snp/test-root";
import { expect, test } from "vitest";
import type { Program } from "../support/shell.ts";
import { AttestedSite, kill } from "../support/signers/attested-site.ts";
import { until } from "../support/until.ts";

const ALL = [0, 1, 2];
const chip = await createTestChip();

/** The processes of a cluster, whose folders all begin with its name. */
interface Cluster {
  readonly name: string;
  readonly signers: Program[];
  readonly replicas: Program[];
}

function evidenceIn(signer: string): string {
  return `--evidence ${signer}/evidence.json --policy policy.json`;
}

async function found(
  site: AttestedSite,
  name: string,
  admins: readonly string[],
  from = "",
): Promise<Cluster> {
  const signers = await Promise.all(ALL.map((i) => site.startSigner(`${name}-signer-${i}`, i)));
  for (const i of ALL) {
    const card = `${name}-signer-${i}/signer-card.json`;
    await site.run(`signer check ${card} ${evidenceIn(`${name}-signer-${i}`)}`);
    await site.run(
      `keys --dir ${name}-${i} --host ${site.hostOf(i)} --founding --protocol destiny --signer ${card} --admin ${admins[i]}`,
    );
  }
  await site.run(
    `assemble ${ALL.map((i) => `${name}-${i}/member.json`).join(" ")} --dir ${name}${from || " --anyone"}`,
  );
  for (const i of ALL) {
    await site.run(`signer bind --dir ${name}-signer-${i} --genesis ${name}/genesis.json`);
    await site.run(`accept ${name}/genesis.json --config ${name}-${i}${from}`);
  }
  return { name, signers, replicas: ALL.map((i) => site.start(`start --config ${name}-${i}`)) };
}

async function powerOff({ signers, replicas }: Cluster, i: number): Promise<void> {
  await Promise.all([signers[i], replicas[i]].map((program) => program && kill(program)));
}

/** Starts a signer again in its folder, has two administrators approve it, and starts its replica. */
async function powerOn(site: AttestedSite, cluster: Cluster, i: number): Promise<void> {
  const { name } = cluster;
  const signer = `${name}-signer-${i}`;
  const place = `--genesis ${name}/genesis.json --replica ${i}`;
  const before = site.cardIn(signer);
  cluster.signers[i] = await site.startSigner(signer, i);
  for (const field of ["identityKey", "shareKey", "certificate", "bootEpoch"] as const)
    expect(site.cardIn(signer)[field]).not.toBe(before[field]);
  await site.run(`signer bind --dir ${signer} ${place}`);
  const approve = `signer approve ${signer}/signer-card.json ${place} --replaces ${before.bootEpoch}`;
  const other = evidenceIn(`${name}-signer-${(i + 1) % 3}`);
  await expect(site.run(`${approve} --key admin-0.key ${other}`)).rejects.toThrow("made for another card");
  for (const admin of [0, 1])
    await site.run(
      `${approve} --key admin-${admin}.key --out ${before.bootEpoch}-${admin}.json ${evidenceIn(signer)}`,
    );
  const approvals = [0, 1].map((admin) => `--approval ${before.bootEpoch}-${admin}.json`).join(" ");
  await site.run(`signer use ${signer}/signer-card.json ${approvals} --config ${name}-${i}`);
  cluster.replicas[i] = site.start(`start --config ${name}-${i}`);
}

interface Status {
  readonly answering: number;
  readonly divergences: readonly string[];
  readonly signers: readonly { readonly bootEpoch: number; readonly reportedTier: string }[];
}

/** The status of a cluster that may be stopped, in which case the command also prints an error. */
async function statusOf(site: AttestedSite, name: string): Promise<Status> {
  const program = site.start(`status --dir ${name} --json`);
  let json = "";
  program.child.stdout?.on("data", (text: string) => {
    json += text;
  });
  await program.end().catch(() => {});
  return JSON.parse(json);
}

function succeeds(site: AttestedSite, line: string): Promise<void> {
  return until(line, async () => (await site.run(line)) !== null, 120_000);
}

test("a restarted signer is admitted with evidence; the loss of two stops the cluster, and an export founds the next", {
  timeout: 900_000,
}, async () => {
  const site = new AttestedSite(chip);
  const admins: string[] = [];
  for (const i of ALL) admins.push(JSON.parse(await site.run(`key new admin-${i}.key --json`)).id);
  const cluster = await found(site, "first", admins);
  await succeeds(site, "put a 1 --dir first");

  await powerOff(cluster, 0);
  await powerOn(site, cluster, 0);
  const admitted = ALL.map((i) => ({
    bootEpoch: site.cardIn(`first-signer-${i}`).bootEpoch,
    reportedTier: "T3",
  }));
  await until("the new signer is admitted", async () => {
    expect((await statusOf(site, "first")).signers).toMatchObject(admitted);
    return true;
  });
  // Without replica 1, a command needs the new signer.
  await powerOff(cluster, 1);
  await succeeds(site, "put b 2 --dir first");

  await powerOff(cluster, 2);
  for (const i of [1, 2]) await powerOn(site, cluster, i);
  await until("all replicas answer", async () => (await statusOf(site, "first")).answering === 3);
  await expect(site.run("put c 3 --dir first")).rejects.toThrow(
    "no reply that could be verified came in time",
  );
  const stopped = await statusOf(site, "first");
  expect(stopped).toMatchObject({ answering: 3, divergences: [], signers: admitted });

  await Promise.all([...cluster.replicas, ...cluster.signers].map((program) => kill(program, "SIGTERM")));
  const slots: number[] = [];
  for (const i of ALL)
    slots.push(JSON.parse(await site.run(`export --config first-${i} --out ${i}.destiny --json`)).slot);
  // Replica 0 took part in every command, and the two new signers ordered nothing between them.
  expect(Math.max(...slots)).toBe(slots[0]);
  await found(site, "second", admins, " --from 0.destiny");
  await succeeds(site, "put d 4 --dir second");
  for (const [key, value] of Object.entries({ a: "1", b: "2" }))
    expect((await site.run(`get ${key} --dir second`)).trim()).toBe(value);
  await expect(site.run("get c --dir second")).rejects.toThrow("ended with 1");
});

test("an attested signer writes only public files, and check says what its report shows", async () => {
  const site = new AttestedSite(chip);
  await site.startSigner("signer", 0);
  const folder = join(site.folder, "signer");
  expect(readdirSync(folder).toSorted()).toEqual(["evidence.json", "running", "signer-card.json"]);
  const check = `signer check signer/signer-card.json ${evidenceIn("signer")}`;
  expect(await site.run(check)).toContain("bootloader 3, tee 2, snp 8, microcode 213");
  site.write("policy.json", policyOf(chip, { ...FIRMWARE, snp: 9 }));
  await expect(site.run(check)).rejects.toThrow("the reported firmware is too old");

  await expect(site.run("signer start --dir signer")).rejects.toThrow("give --attested");
});

test("a machine without the hardware is told so, and gets no folder", async () => {
  const site = new AttestedSite(chip);
  const start = site.run(`signer start --attested --dir signer --address ${site.hostOf(0)}`);
  await expect(start).rejects.toThrow(/ended with 2:\n.*needs an AMD SEV-SNP guest/);
  expect(existsSync(join(site.folder, "signer"))).toBe(false);
});
