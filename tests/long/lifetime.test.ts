// One pass through each operation of a cluster's life. The files of the folder full have the variants and the failures.
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { LocalCluster } from "@destiny/node/operator/local/local-cluster";
import { connect } from "destiny";
import { expect, onTestFinished, test } from "vitest";
import { destiny } from "../support/command.ts";
import { CURRENT } from "../support/released-builds.ts";
import { LOOPBACK, SignerBed } from "../support/signer-bed.ts";
import { TestCluster } from "../support/test-cluster.ts";
import { until } from "../support/until.ts";

const HANG_MILLIS = 300_000;

const VERSIONS = `
import { collection, defineService } from "destiny";
const common = { name: "shop", collections: { prices: collection() }, queries: { get: ({ prices }, item) => prices.get(item) } };
export const v1 = defineService({ ...common, commands: { setEuros: ({ prices }, [item, euros]) => prices.set(item, euros) } });
export const v2 = defineService({
  ...common,
  version: 2,
  previous: v1,
  convert({ prices }) {
    for (const [item, euros] of prices.entries()) prices.set(item, { cents: euros * 100 });
  },
  commands: { setCents: ({ prices }, [item, cents]) => prices.set(item, { cents }) },
});
`;

async function succeeds(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await destiny(...args);
  expect(code, stderr).toBe(0);
  return stdout;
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

  writeFileSync(program, `${VERSIONS}export default v2;`);
  await Promise.all([0, 1, 2].map((id) => local.stopReplica(id).then(() => local.startReplica(id))));
  await succeeds("upgrade", "--dir", local.directory, "--program", program);
  expect(await v2(db).get("tea")).toEqual({ cents: 300 });

  await local.kill(2);
  await local.replace(2);
  // Without replica 1, nothing is decided unless the new member votes.
  await local.kill(1);
  await v2(db).setCents(["rice", 450]);

  const [backup, restored] = [join(folder, "shop.export"), join(folder, "restored")];
  await succeeds("export", "--dir", local.directory, "--out", backup);
  const origin = ["--from", backup, "--cluster", join(local.directory, "client.json")];
  await succeeds("init", ...origin, "-n", "3", "--program", program, "--dir", restored);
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
  await bed.newSigner("s0");
  await Promise.all(
    names.map((name) => {
      const signer = name === "r0" ? " --signer s0/signer-card.json" : "";
      const place = `--dir ${name} --host ${LOOPBACK} --base-port ${bed.ports()}`;
      return bed.destiny(`keys ${place} --founding --admin ${admin}${signer}`);
    }),
  );
  await bed.destiny("assemble r0/member.json r1/member.json r2/member.json --dir cluster");
  await Promise.all(names.map((name) => bed.destiny(`accept cluster/genesis.json --config ${name}`)));
  await bed.destiny("signer bind --dir s0 --genesis cluster/genesis.json");

  // Replica 2 never runs, so every decision needs the external signer.
  bed.startReplica("r0");
  bed.startReplica("r1");
  await bed.startSigner("s0");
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
