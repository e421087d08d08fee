// Three replicas, three signers and three administrators, each with a user and a network namespace of their own. The cluster is founded
// by the commands of docs/reference/signers.md. The tests run in order on one cluster, under load, and need root.
import { randomInt } from "node:crypto";
import { copyFileSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { StatusReport } from "@destiny/node/observability/status-report";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { type Host, Hosts } from "../support/clusters/hosts.ts";
import { Writers } from "../support/load/writers.ts";
import { ManualPage } from "../support/manual/manual-page.ts";
import { certifiedBy, certifiedTwice, tapSigner } from "../support/signers/tapped-signer.ts";
import { pause, until } from "../support/until.ts";

const pathOf = (relative: string): string => fileURLToPath(new URL(relative, import.meta.url));
const INTRUDER = [
  process.execPath,
  "--import",
  pathOf("../../packages/destiny/dist/typescript.js"),
  pathOf("../support/faults/intruder.ts"),
];
const ALL = [0, 1, 2];
const STATUS_PORT = 7103;
const writers = new Writers();
let hosts: Hosts;

/** These tests write to the key-value store under keys of their own. founding-walkthrough.test.ts runs the manual's lines unchanged. */
function forTheStore(section: string): string {
  return section.replaceAll(/ --(program|with|clients) \S+| ledger\.ts|^.*destiny call .*$/gm, "");
}

async function intrude<T>(host: Host, ...args: readonly string[]): Promise<T> {
  return JSON.parse(await host.run(...INTRUDER, ...args).end());
}

function ask(replica: number, path: string): Promise<Response> {
  return fetch(`http://${hosts.db(replica).address}:${STATUS_PORT}${path}`);
}

async function statusOf(replica: number): Promise<StatusReport> {
  return (await ask(replica, "/status")).json() as Promise<StatusReport>;
}

async function untilAllServe(): Promise<void> {
  for (const i of ALL) await until(`replica ${i} serves`, async () => (await ask(i, "/readyz")).ok);
  await writers.flow();
}

/** The seeds, secrets and TLS keys in the key files below a folder. */
function secretsIn(folder: string): string[] {
  const files = filesIn(folder).filter((path) => /(\.key|\/signer\.json)$/.test(path));
  return files.flatMap((path) => {
    const text = readFileSync(path, "utf8");
    const seeds = [...text.matchAll(/(?:[sS]eed|Secret)": "([0-9a-f]{64})"/g)].map(
      ([, secret]) => secret as string,
    );
    return [...seeds, ...(/PRIVATE KEY-----(?:\n|\\n)(.{64})/.exec(text)?.slice(1) ?? [])];
  });
}

function filesIn(folder: string): string[] {
  const entries = readdirSync(folder, { recursive: true, withFileTypes: true });
  return entries.filter((entry) => entry.isFile()).map((entry) => join(entry.parentPath, entry.name));
}

/** While a replica is down, its user asks the signer for other messages at the counter values that the signer has certified last. */
async function expectNoValueAgain(replica: number): Promise<void> {
  const last = certifiedBy(hosts.signer(replica))
    .slice(-32)
    .map((request) => ({ ...request, message: undefined }));
  const refusals = await intrude<string[]>(hosts.db(replica), "repeat", JSON.stringify(last));
  expect(refusals).toEqual(Array(32).fill("valueUsed"));
}

/** The administrator `admin` approves the intruder's signer, and the approval reaches the replica's machine. */
async function approveOwnSigner(admin: Host, file: string): Promise<void> {
  copyFileSync(join(hosts.db(0).folder, "own/signer-card.json"), join(admin.folder, "own.json"));
  const where = ["--replica", "0", "--cluster", "cluster/client.json", "--key", "admin.key", "--out", file];
  await admin.destiny("signer", "approve", "own.json", ...where).end();
  copyFileSync(join(admin.folder, file), join(hosts.db(0).folder, file));
}

describe.runIf(process.getuid?.() === 0)("a cluster of three organisations", { timeout: 400_000 }, () => {
  beforeAll(() => {
    hosts = new Hosts({ users: true });
    for (const i of ALL) tapSigner(hosts.signer(i));
  });
  afterEach(({ task }) => {
    if (task.result?.state === "fail") process.stderr.write(hosts.outputs);
  });
  afterAll(async () => {
    await writers.close();
    await hosts.close();
  });

  test("is founded by the manual's commands, and no machine has a secret of another", async () => {
    const page = new ManualPage("reference/signers.md", hosts);
    for (const title of ["Generate the keys", "Assemble the genesis", "Check, accept and start"])
      await page.run(title, forTheStore);
    const machines = ALL.flatMap((i) => [hosts.db(i), hosts.signer(i), hosts.named(`admin${i}`)]);
    for (const owner of machines) {
      const secrets = secretsIn(owner.folder);
      expect(secrets.length).toBeGreaterThan(0);
      const others = machines.filter((each) => each !== owner).flatMap(({ folder }) => filesIn(folder));
      const texts = [
        ...others.map((path) => readFileSync(path, "latin1")),
        ...machines.map(({ output }) => output),
      ];
      expect(secrets.filter((secret) => texts.some((text) => text.includes(secret)))).toEqual([]);
    }
    await writers.start(JSON.parse(readFileSync(join(hosts.admin.folder, "cluster/client.json"), "utf8")));
    for (let round = 0; round < 16; round += 1) await writers.flow();
  });

  test.for([0, 1])("goes on when the signer of replica %i is killed", async (i) => {
    await pause(randomInt(200));
    await hosts.signer(i).crash();
    expect(await hosts.db(i).exit()).toBe(1);
    await hosts.signer(i).serve("signer", "start", "--dir", "signer");
    await expectNoValueAgain(i);
    await hosts.db(i).start();
    await untilAllServe();
  });

  test.for([0, 2])("goes on when replica %i is killed", async (i) => {
    await pause(randomInt(200));
    await hosts.db(i).crash();
    await expectNoValueAgain(i);
    await hosts.db(i).start();
    await untilAllServe();
  });

  test("goes on when all replicas and signers are killed, and the replicas start first", async () => {
    await Promise.all(ALL.flatMap((i) => [hosts.db(i).crash(), hosts.signer(i).crash()]));
    await Promise.all(ALL.map((i) => hosts.db(i).start()));
    await Promise.all(ALL.map((i) => hosts.signer(i).serve("signer", "start", "--dir", "signer")));
    await untilAllServe();
  });

  test("goes on while a signer's link is cut, and the signer's silent connection does not lock its replica out", async () => {
    hosts.setLink(hosts.signer(1), false);
    expect(await hosts.db(1).exit()).toBe(1);
    expect(hosts.db(1).output).toContain("has not answered for 10 s");
    await writers.flow();
    await hosts.db(1).start();
    hosts.setLink(hosts.signer(1), true);
    await untilAllServe();
  });

  test("refuses an intruder a second certificate at a counter value, and a rollback", async () => {
    const replica = hosts.db(0);
    const signer = hosts.signer(0);
    await replica.crash();
    const folder = join(signer.folder, "signer");
    expect(await intrude(replica, "reach", folder, String(signer.uid))).toEqual({
      list: "EACCES",
      journal: "EACCES",
      memory: ["EACCES"],
      kill: ["EPERM"],
    });
    await expect(
      replica.destiny("signer", "bind", "--dir", folder, "--genesis", "genesis.json").end(),
    ).rejects.toThrow();
    expect(await intrude(replica, "equivocate")).toEqual({
      together: ["certified", "valueUsed"],
      otherKind: "valueUsed",
      backwards: "valueBehind",
      reconnected: "valueUsed",
      sameEpoch: ["refused", "advanced", "valueUsed"],
      thereAndBack: ["advanced", "refused"],
    });
    await writers.flow();
    for (const i of ALL) {
      const certified = certifiedBy(hosts.signer(i));
      expect(certified.length).toBeGreaterThan(100);
      expect(certifiedTwice(certified)).toEqual([]);
    }
  });

  test("refuses an intruder's own signer, also with one administrator's approval", async () => {
    const replica = hosts.db(0);
    await replica.destiny("signer", "new", "--dir", "own", "--address", "127.0.0.1:7401").end();
    await replica
      .destiny("signer", "bind", "--dir", "own", "--genesis", "genesis.json", "--replica", "0")
      .end();
    const own = replica.destiny("signer", "start", "--dir", "own");
    await until("the intruder's signer listens", () => own.output.includes("listening"));
    await approveOwnSigner(hosts.named("admin0"), "own-0.json");
    const before = (await statusOf(1)).signers;
    expect(await intrude(replica, "admit", String(before?.[0]?.bootEpoch), "1", "own-0.json")).toBe(5);
    await writers.flow();
    for (const i of [1, 2]) expect(await statusOf(i)).toMatchObject({ configuration: 0, signers: before });
  });

  test("replaces the useless signer by the manual's commands, and the replica votes again", async () => {
    await hosts.signer(0).destroy();
    await new ManualPage("reference/signers.md", hosts).run("Replacing a lost signer");
    await until("the signer is admitted", async () => (await statusOf(0)).admittedWith === 1);
    await untilAllServe();
    await hosts.db(2).crash();
    await writers.flow();
    await hosts.db(2).start();
    await untilAllServe();
  });

  test("admits the same attempt of the intruder once two administrators have approved that very replacement", async () => {
    const replica = hosts.db(0);
    await replica.crash();
    const predecessor = String((await statusOf(1)).signers?.[0]?.bootEpoch);
    await approveOwnSigner(hosts.named("admin1"), "own-1.json");
    // The first approval names the earlier predecessor, and the manual's two approvals name another signer.
    const stale = ["own-0.json", "own-1.json", "approval-0.json", "approval-1.json"];
    await intrude(replica, "admit", predecessor, "2", ...stale);
    expect((await statusOf(1)).configuration).toBe(1);
    await approveOwnSigner(hosts.named("admin2"), "own-2.json");
    await intrude(replica, "admit", predecessor, "2", "own-1.json", "own-2.json");
    await until("the signer is admitted", async () => (await statusOf(1)).configuration === 2);
  });

  test("has lost no acknowledged command", async () => {
    expect(await writers.lost()).toEqual([]);
    expect(writers.errors).toEqual([]);
    expect(writers.acknowledged.length).toBeGreaterThan(500);
  });
});
