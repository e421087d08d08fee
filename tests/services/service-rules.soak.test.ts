import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { LocalCluster } from "@destiny/operator/local/local-cluster";
import { connect } from "destiny";
import { expect, onTestFinished, test } from "vitest";
import { followAndAudit } from "../support/clusters/audited.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { destiny } from "../support/command.ts";

const PROGRAM = `import { defineService } from "destiny";
import packageMode from "./node_modules/mode.mjs";
let isChecked = false;
const format = (cents) => { try { return cents.toLocaleString("en"); } catch { return String(cents); } };
const members = {
  name: "billing",
  initial: () => ({ fees: {} }),
  commands: {
    bill: ({ fees }) => [format(1200), process.env.BILLING_FEE ?? 5, typeof fees.valueOf],
    find: ({ fees }, key) => [typeof fees[decodeURI(key)], fees.constructor === Object],
    checkOnce() { if (!isChecked) { isChecked = true; format(0); } },
    packageMode,
    mode: () => process.env.NODE_ENV,
  },
};
export const v1 = defineService(members);
export default defineService({ ...members, version: 2, previous: v1, rules: "RULES" });`;
const BILL = ["1200", 5, "undefined"];

async function succeeds(...args: string[]): Promise<void> {
  const { code, stdout, stderr } = await destiny(...args);
  expect(code, stdout + stderr).toBe(0);
}

/** A cluster whose version 1 came into force at level 4, and which has the newest level. */
async function raised(rules = "0.6") {
  const folder = mkdtempSync(join(tmpdir(), "destiny-rules-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  mkdirSync(join(folder, "node_modules"));
  symlinkSync(
    fileURLToPath(new URL("../../packages/destiny", import.meta.url)),
    join(folder, "node_modules/destiny"),
  );
  const program = join(folder, "billing.mjs");
  writeFileSync(program, PROGRAM.replace("RULES", rules));
  writeFileSync(join(folder, "node_modules/mode.mjs"), "export default () => process.env.NODE_ENV;");
  const { v1, default: v2 } = await import(pathToFileURL(program).href);
  const service = { name: "billing", version: "1" };
  const cluster = await TestCluster.start({
    service,
    module: program,
    parameters: { featureLevel: 4 },
  });
  onTestFinished(() => cluster.close());
  const { local } = cluster;
  const db = await connect(local.directory);
  onTestFinished(() => db.close());
  expect(await v1(db).bill()).toEqual(BILL);
  await succeeds("upgrade", "--dir", local.directory);
  expect(await v1(db).bill()).toEqual(BILL);
  return { folder, program, local, db, v1, v2 };
}

test.each(["0.7", "0.6"])(
  "a raise changes no result, and the next version gets the rules %s that it names",
  async (rules) => {
    const { local, db, v2 } = await raised(rules);
    await succeeds("upgrade", "--dir", local.directory, "--service", "2");
    expect(local.genesis.parameters.serviceLevel).toBeUndefined();
    expect(await v2(db).find("%63onstructor")).toEqual(["undefined", true]);
    await expect(v2(db).checkOnce()).rejects.toThrow("toLocaleString() cannot be used");
    await expect(v2(db).mode()).rejects.toThrow("NODE_ENV cannot be used");
    expect(await v2(db).packageMode()).toBe("production");
  },
);

test("a version keeps its rules in a restart, a join, an audit and a restore", async () => {
  const { folder, program, local, db, v1 } = await raised();
  await local.kill(0);
  await local.startReplica(0);
  await local.kill(2);
  await local.replace(2);
  await local.kill(1);
  expect(await v1(db).bill()).toEqual(BILL);
  await local.startReplica(1);
  expect((await followAndAudit(local.directory, "--program", program)).commands).toBeGreaterThanOrEqual(3);

  const backup = join(folder, "billing.export");
  const restored = join(folder, "restored");
  await succeeds("export", "--dir", local.directory, "--out", backup);
  const origin = ["--from", backup, "--cluster", join(local.directory, "client.json")];
  await succeeds("init", ...origin, "-n", "3", "--program", program, "--dir", restored);
  const successor = new LocalCluster(restored);
  onTestFinished(() => successor.stop());
  await successor.start();
  const again = await connect(restored);
  onTestFinished(() => again.close());
  expect(await v1(again).bill()).toEqual(BILL);
});
