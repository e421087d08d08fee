import { copyFileSync, cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createClientKey } from "@destiny/node/configuration/key-files";
import { keysIn } from "@destiny/node/genesis/key-list";
import { readGenesis } from "@destiny/node/genesis/read-genesis";
import { createOrganisation } from "@destiny/operator/founding/create-organisation";
import { afterAll, expect, test } from "vitest";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { destiny } from "../support/command.ts";

// After the export, "gone" is retired, and "acme" replaces its client, its issuing key and its sealing key.

const folder = mkdtempSync(join(tmpdir(), "destiny-restored-keys-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
const at = (name: string): string => join(folder, name);
const draw = (name: string): string => createClientKey(at(name));
const recipient = async (file: string, name: string): Promise<string> =>
  JSON.parse(await run("sealing-keys", "new", at(file), "--organisation", name, "--json")).recipient;

async function run(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await destiny(...args);
  expect(code, stdout + stderr).toBe(0);
  return stdout;
}

const gone = {
  client: draw("g1"),
  issuer: draw("g2"),
  auditor: draw("g3"),
  sealing: await recipient("g4", "gone"),
};
const before = { client: draw("a1"), issuer: draw("a2"), sealing: await recipient("a3", "acme") };
const after = { client: draw("b1"), issuer: draw("b2"), sealing: await recipient("b3", "acme") };
const stranger = draw("stranger");

const cluster = await TestCluster.start({
  replicas: 3,
  admission: [gone.client, before.client],
  clientNames: { [gone.client]: "gone", [before.client]: "acme" },
  issuers: { gone: gone.issuer, acme: before.issuer },
  history: { auditors: [gone.auditor] },
  sealingKeys: [
    { organisation: "acme", recipient: before.sealing },
    { organisation: "gone", recipient: gone.sealing },
  ],
});
afterAll(() => cluster.close());
const { directory } = cluster.local;
const change = (...args: string[]): Promise<string> => run(...args, "--dir", directory);

async function restore(name: string, ...args: string[]) {
  const { code, stdout, stderr } = await destiny(...args, "--from", at("backup"), "--dir", at(name));
  expect(code, stderr).toBe(0);
  const listed = keysIn(readGenesis(at(`${name}/genesis.json`))).filter(({ isInForce }) => isInForce);
  const under = (heading: string): string =>
    stderr.split("warning: ").find((each) => each.includes(heading)) ?? "";
  return { stdout, stderr, under, inForce: listed.map(({ key }) => key) };
}

test("approvers are warned of a removed key that returns", { timeout: 240_000 }, async () => {
  copyFileSync(join(directory, "client.json"), at("first.json"));
  await change("organisations", "record", "--name", "gone", "--id", gone.auditor);
  await change("export", "--out", at("backup"));
  await change("organisations", "retire", "gone");
  writeFileSync(at("clients.txt"), `acme ${after.client}\nother ${stranger}\n`);
  await change("clients", "add", at("clients.txt"), "--named");
  await change("clients", "remove", before.client);
  await change("issuers", "add", `acme=${after.issuer}`);
  await change("sealing-keys", "add", `acme=${after.sealing}`);
  mkdirSync(at("copy"));
  copyFileSync(join(directory, "client.json"), at("copy/client.json"));

  expect(await change("history", "--add-auditor", gone.auditor, "--dry-run")).toContain(
    `WARNING: auditor ${gone.auditor} of "gone" was removed in epoch 2, and is in force again`,
  );
  expect(await change("organisations", "list")).toContain(`  sealing key ${after.sealing}`);
});

test("a restore that knows no later epoch needs a decision, and names each key that stays", async () => {
  const init = ["init", "--from", at("backup"), "--dir", at("blind")];
  const origin = ["--cluster", at("first.json")];
  expect(await destiny(...init)).toMatchObject({ code: 2, stderr: expect.stringContaining("add --cluster") });
  expect(await destiny(...init, ...origin)).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("--keep-keys"),
  });
  const { under, stderr } = await restore("blind", "init", ...origin, "--keep-keys");
  for (const key of [...Object.values(gone), ...Object.values(before)])
    expect(under("stay in force")).toContain(key);
  expect(stderr).toContain("Some changes after the export are unknown");
});

test("a restore takes the removals and replacements of the epochs beside client.json, and no other key", async () => {
  const origin = ["--cluster", cluster.local.replicaDirectory(0)];
  const { under, inForce, stdout } = await restore("exact", "init", ...origin);
  expect(stdout).toContain(`${gone.client} "gone", not admitted`);
  for (const key of [...Object.values(gone), ...Object.values(before)]) {
    expect(inForce).not.toContain(key);
    expect(under("are left out")).toContain(key);
  }
  for (const key of Object.values(after)) {
    expect(inForce).toContain(key);
    expect(under("and are in force")).toContain(key);
  }
  expect(inForce).not.toContain(stranger);
  expect(under("are not in force")).toContain(stranger);
});

test("a copy of the epochs counts up to a damaged one, and a removed key that an option names is reported", async () => {
  cpSync(at("copy"), at("with-epochs"), { recursive: true });
  cpSync(join(cluster.local.replicaDirectory(0), "epochs"), at("with-epochs/epochs"), { recursive: true });
  writeFileSync(at("with-epochs/epochs/5.handover"), "damaged");
  const options = ["--cluster", at("with-epochs/client.json"), "--auditor", gone.auditor, "--keep-keys"];
  const { stderr, inForce } = await restore("revived", "init", ...options);
  expect([after.client, after.issuer].map((key) => inForce.includes(key))).toEqual([true, false]);
  expect(stderr).toContain("epochs/5.handover is not used, because it is damaged");
  expect(stderr).toContain(`has removed the auditor ${gone.auditor} of "gone", and it is in force again`);
});

test("an old client.json beside later epochs is reported, and a handover that cannot be read stops no restore", async () => {
  copyFileSync(at("first.json"), at("with-epochs/first.json"));
  const stale = await restore("stale", "init", "--cluster", at("with-epochs/first.json"), "--keep-keys");
  expect(stale.stderr).toContain("epochs/2.handover is not used, because client.json is only of epoch 0");

  rmSync(at("with-epochs/epochs/2.handover"));
  mkdirSync(at("with-epochs/epochs/2.handover"));
  const { stderr } = await restore(
    "unread",
    "init",
    "--cluster",
    at("with-epochs/client.json"),
    "--keep-keys",
  );
  expect(stderr).toContain("epochs/2.handover is not used, because it is damaged or cannot be read");
});

test("a later client.json alone shows who has left and the present sealing keys", async () => {
  const cards: string[] = [];
  for (const name of ["a", "b", "c", "d"]) {
    const plan = { directory: at(`replica-${name}`), host: `${name}.example.org` };
    cards.push((await createOrganisation(plan, name, at(`keys-${name}`))).cardPath);
  }
  const origin = ["--cluster", at("copy/client.json"), "--keep-keys"];
  const { under, stdout, stderr, inForce } = await restore("shown", "assemble", ...cards, ...origin);
  for (const key of [...Object.values(gone), before.sealing]) {
    expect(inForce).not.toContain(key);
    expect(under("are left out")).toContain(key);
  }
  expect(inForce).toContain(after.sealing);
  expect(stderr).toContain('"gone" counts as retired');
  expect(stderr).toContain(`The key ${before.client} acts as "acme", and no card has that name`);
  expect(stderr).toContain("the keys are known only up to epoch");
  expect(under("is not signed")).toContain(after.sealing);
  expect(stdout).toContain("--from EXPORT --cluster");
  expect(stdout).toMatch(/^Compare this identity .*\n\nidentity +[0-9a-f]{64}\n/);
  const { client } = JSON.parse(readFileSync(cards[0] ?? "", "utf8")).organisation;
  expect(stdout).toContain(before.client);
  expect(stdout).not.toContain(client);
  expect((await restore("listed", "assemble", ...cards, ...origin, "--all")).stdout).toContain(client);
});

test("a founder whose own files show no removal learns which keys the assembler has left out", async () => {
  const origin = ["--from", at("backup"), "--cluster", at("first.json")];
  const { code, stderr } = await destiny("accept", at("shown/genesis.json"), ...origin);
  expect(code, stderr).toBe(0);
  const dropped = stderr.split("warning: ").find((each) => each.includes("no removal of them is known"));
  for (const key of Object.values(gone)) expect(dropped).toContain(key);
  expect(dropped).not.toContain("acme");
});
