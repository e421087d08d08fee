import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { NEWEST_FEATURE_LEVEL, OLDEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { LocalCluster } from "@destiny/operator/local/local-cluster";
import { connect } from "destiny";
import { expect, onTestFinished, test } from "vitest";
import { followAndAudit } from "../support/clusters/audited.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { destiny } from "../support/command.ts";
import { KEEP_OPEN } from "../support/releases/keep-open.ts";

const PROGRAM = `import { defineService } from "destiny";
import packageMode from "./node_modules/mode.mjs";
const members = {
  name: "billing",
  initial: () => ({ fees: {} }),
  commands: {
    bill: ({ fees }) => [String(1200), typeof fees.valueOf],
    find: ({ fees }, key) => [typeof fees[decodeURI(key)], fees.constructor === Object],
    format: () => (1200).toLocaleString("en"),
    packageMode,
    mode: () => process.env.NODE_ENV,
  },
};
export const v1 = defineService({ ...members, rules: "0.7" });
export default defineService({ ...members, version: 2, previous: v1 });`;
const BILL = ["1200", "function"];

async function succeeds(...args: string[]): Promise<void> {
  const { code, stdout, stderr } = await destiny(...args);
  expect(code, stdout + stderr).toBe(0);
}

/** A cluster whose version 1 came into force at the oldest feature level, and which has the newest level. */
async function raised() {
  const folder = mkdtempSync(join(tmpdir(), "destiny-rules-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  mkdirSync(join(folder, "node_modules"));
  symlinkSync(
    fileURLToPath(new URL("../../packages/destiny", import.meta.url)),
    join(folder, "node_modules/destiny"),
  );
  const program = join(folder, "billing.mjs");
  writeFileSync(program, PROGRAM);
  writeFileSync(join(folder, "node_modules/mode.mjs"), "export default () => process.env.NODE_ENV;");
  const { v1, default: v2 } = await import(pathToFileURL(program).href);
  const service = { name: "billing", version: "1" };
  const cluster = await TestCluster.start({
    service,
    module: program,
    parameters: { featureLevel: OLDEST_FEATURE_LEVEL },
  });
  onTestFinished(() => cluster.close());
  const { local } = cluster;
  const db = await connect(local.directory);
  onTestFinished(() => db.close());
  expect(await v1(db).bill()).toEqual(BILL);
  await succeeds("upgrade", ...KEEP_OPEN, "--dir", local.directory);
  expect(await v1(db).bill()).toEqual(BILL);
  return { folder, program, local, db, v1, v2 };
}

test("a raise changes no result, and the next version needs no rules", async () => {
  const { local, db, v2 } = await raised();
  await succeeds("upgrade", "--dir", local.directory, "--service", "2");
  expect(local.genesis.parameters.versionLevel).toBe(NEWEST_FEATURE_LEVEL);
  expect(await v2(db).find("%63onstructor")).toEqual(["undefined", true]);
  await expect(v2(db).format()).rejects.toThrow("toLocaleString() cannot be used");
  await expect(v2(db).mode()).rejects.toThrow("NODE_ENV cannot be used");
  expect(await v2(db).packageMode()).toBe("production");
});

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
  await succeeds("init", ...origin, "--program", program, "--dir", restored);
  const successor = new LocalCluster(restored);
  onTestFinished(() => successor.stop());
  await successor.start();
  const again = await connect(restored);
  onTestFinished(() => again.close());
  expect(await v1(again).bill()).toEqual(BILL);
});
