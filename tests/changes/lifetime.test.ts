// One pass through each operation of a cluster's life. The soak has the variants and the failures.
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { urlOf } from "@destiny/operator/local/fetch-status";
import { LocalCluster } from "@destiny/operator/local/local-cluster";
import { type Connection, connect, verifyReceipt } from "destiny";
import { expect, onTestFinished, test } from "vitest";
import { followAndAudit } from "../support/clusters/audited.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { destiny } from "../support/command.ts";
import { CURRENT } from "../support/releases/released-builds.ts";
import { LOOPBACK, SignerBed } from "../support/signers/signer-bed.ts";
import { until } from "../support/until.ts";

const HANG_MILLIS = 300_000;

const VERSIONS = `
import { collection, defineService, refusal } from "destiny";
const common = { name: "shop", collections: { prices: collection() }, queries: { get: ({ prices }, item) => prices.get(item) } };
const negative = refusal("NEGATIVE");
const inCents = ([item, euros]) => [item, euros * 100];
export const v1 = defineService({
  ...common,
  commands: {
    setEuros({ prices }, [item, euros], { emit }) {
      prices.set(item, euros);
      emit("set", euros);
    },
    // Is always scheduled, until version 2 takes it for setCents.
    announce: (_state, price, { now, schedule }) => void schedule(now + 500, "announce", price),
  },
});
export const v2 = defineService({
  ...common,
  version: 2,
  previous: v1,
  convertsFrom: 1,
  convert({ prices }) {
    for (const [item, euros] of prices.entries()) prices.set(item, { cents: euros * 100 });
  },
  commands: {
    setCents({ prices }, [item, cents], { emit }) {
      prices.set(item, { cents });
      emit("set", cents);
      if (cents < 0) throw negative({ cents }, "a price is not negative");
    },
  },
  fromPrevious: {
    calls: { setEuros: { name: "setCents", argument: inCents }, announce: { name: "setCents", argument: inCents } },
    events: { set: { data: (euros) => euros * 100 } },
  },
});
`;

async function succeeds(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await destiny(...args);
  expect(code, stderr).toBe(0);
  return stdout;
}

/** What programs of both versions, the command line and HTTP see after the upgrade. */
async function checkVersions(local: LocalCluster, db: Connection, program: string): Promise<void> {
  const { v1, v2 } = await import(pathToFileURL(program).href);
  await until("the scheduled command has run", async () => (await v2(db).get("salt"))?.cents === 200);
  await expect(v1(db).get("tea")).rejects.toMatchObject({ versions: { client: "1", service: "2" } });
  const receipt = JSON.parse(JSON.stringify(await v1(db).setEuros(["milk", 1]).withReceipt()));
  expect(await verifyReceipt(receipt, local.directory, { service: v1 })).toMatchObject({ version: "1" });
  await expect(verifyReceipt(receipt, local.directory, { service: v2 })).rejects.toMatchObject({
    code: "OTHER_VERSION",
  });

  const cents: unknown[] = [];
  for await (const { data } of db.events(v2)) if (cents.push(data) === 3) break;
  expect(cents).toEqual([300, 200, 100]);
  const old = db.events(v1);
  expect((await old.next()).value).toMatchObject({ data: 3 });
  await expect(old.next()).rejects.toMatchObject({ code: "OTHER_VERSION" });

  const file = join(local.directory, "receipt.json");
  const where = ["--dir", local.directory];
  const refusal = { code: "NEGATIVE", data: { cents: -100 } };
  const called = await destiny(
    "call",
    "setEuros",
    '["tea",-1]',
    "--service-version",
    "1",
    "--receipt",
    file,
    "--json",
    ...where,
  );
  expect(JSON.parse(called.stdout).error).toMatchObject({ refusal });
  expect(await succeeds("verify", file, ...where)).toMatch(
    /of version "1".*refusal "NEGATIVE" with {"cents":-100}/s,
  );
  expect(await succeeds("events", "--count", "2", ...where)).toMatch(/"data":200,.*"version":"2"/);
  const gateway = urlOf(local.genesis.replicas[0]?.http ?? { host: "", port: 0 });
  const answer = await fetch(`${gateway}/call/get`, {
    method: "POST",
    body: '"tea"',
    headers: { "Destiny-Version": "2" },
  });
  expect([answer.headers.get("Destiny-Version"), await answer.text()]).toEqual(["2", '{"cents":300}\n']);
  await followAndAudit(local.directory, "--program", program);
}

test("a service is upgraded, a dead member is replaced, and an export is restored", {
  timeout: HANG_MILLIS,
}, async () => {
  const folder = mkdtempSync(join(tmpdir(), "destiny-lifetime-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  mkdirSync(join(folder, "node_modules"));
  symlinkSync(join(CURRENT, "packages/destiny"), join(folder, "node_modules/destiny"));
  const program = join(folder, "shop.mjs");
  writeFileSync(program, `${VERSIONS}export default v1;`);
  const { v1, v2 } = await import(pathToFileURL(program).href);

  const cluster = await TestCluster.start({
    replicas: 3,
    service: { name: "shop", version: "1" },
    module: program,
  });
  onTestFinished(() => cluster.close());
  const { local } = cluster;
  const db = await connect(local.directory, { timeoutMillis: HANG_MILLIS });
  onTestFinished(() => db.close());
  await v1(db).setEuros(["tea", 3]);
  await v1(db).announce(["salt", 2]);

  writeFileSync(program, `${VERSIONS}export default v2;`);
  await Promise.all([0, 1, 2].map((id) => local.stopReplica(id).then(() => local.startReplica(id))));
  await succeeds("upgrade", "--dir", local.directory, "--program", program);
  await checkVersions(local, db, program);

  await local.kill(2);
  await local.replace(2);
  // Without replica 1, nothing is decided unless the new member votes.
  await local.kill(1);
  await v2(db).setCents(["rice", 450]);

  const backup = join(folder, "shop.export");
  const restored = join(folder, "restored");
  await succeeds("export", "--dir", local.directory, "--out", backup);
  const origin = ["--from", backup, "--cluster", join(local.directory, "client.json")];
  await succeeds("init", ...origin, "--program", program, "--dir", restored);
  await Promise.all([0, 2].map((id) => local.kill(id)));
  const successor = new LocalCluster(restored);
  onTestFinished(() => successor.stop());
  await successor.start();
  const reader = await connect(restored, { timeoutMillis: HANG_MILLIS });
  onTestFinished(() => reader.close());
  expect([await v2(reader).get("tea"), await v2(reader).get("rice")]).toEqual([
    { cents: 300 },
    { cents: 450 },
  ]);
});

test("a replica with an external signer votes, ends with that signer, and votes again", {
  timeout: HANG_MILLIS,
}, async () => {
  const bed = await SignerBed.open();
  onTestFinished(() => bed.close());
  const names = ["r0", "r1", "r2"];
  const [admin] = /[0-9a-f]{64}/.exec(await bed.destiny("key new admin.key")) ?? [];
  for (const i of names.keys()) await bed.newSigner(`s${i}`);
  await Promise.all(
    names.map((name, i) => {
      const place = `--dir ${name} --host ${LOOPBACK} --base-port ${bed.ports()}`;
      return bed.destiny(
        `keys ${place} --founding --protocol destiny --admin ${admin} --signer s${i}/signer-card.json`,
      );
    }),
  );
  await bed.destiny("assemble r0/member.json r1/member.json r2/member.json --dir cluster --anyone");
  await Promise.all(names.map((name) => bed.destiny(`accept cluster/genesis.json --config ${name}`)));
  for (const signer of ["s0", "s1"])
    await bed.destiny(`signer bind --dir ${signer} --genesis cluster/genesis.json`);

  // Replica 2 never runs, so every decision needs the signer of replica 0.
  bed.startReplica("r0");
  bed.startReplica("r1");
  await Promise.all([bed.startSigner("s0"), bed.startSigner("s1")]);
  await until("replica 0 runs", async () => (await bed.status("r0")).externalSigner === true);
  const db = await connect(bed.path("cluster/client.json"), { timeoutMillis: HANG_MILLIS });
  onTestFinished(() => db.close());
  await db.put("before", "1");

  await bed.exit("s0", "SIGKILL");
  expect(await bed.exit("r0")).toBe(1);
  bed.startReplica("r0");
  await bed.startSigner("s0");
  await db.put("after", "2");
  expect([await db.get("before"), await db.get("after")]).toEqual(["1", "2"]);
});
