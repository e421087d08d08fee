import { copyFileSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { decodeHandover, encodeHandover } from "@destiny/core/wire/members/handover";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { readHandovers, saveHandover } from "@destiny/node/configuration/chain-files";
import type { AuditReport } from "@destiny/operator/history/audit-report";
import { LocalCluster } from "@destiny/operator/local/local-cluster";
import { connect } from "destiny";
import { expect, onTestFinished, test } from "vitest";
import { followAndAudit } from "../support/clusters/audited.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { Command, destiny, type Ran } from "../support/command.ts";
import { CURRENT } from "../support/releases/released-builds.ts";
import { until } from "../support/until.ts";

const HANG_MILLIS = 600_000;
const PROGRAM = `
import { defineService } from "destiny";
const common = { name: "counter", initial: () => ({ count: 0 }), queries: { get: (state) => state.count } };
const commands = { add(state) { state.at = Date.now(); return ++state.count; } };
export const v1 = defineService({ ...common, commands });
export default defineService({ ...common, version: 2, previous: v1, convertsFrom: 1, fromPrevious: "unchanged", convert(state) { state.count *= 100; }, commands });
`;

async function succeeds(...args: string[]): Promise<Ran> {
  const ran = await destiny(...args);
  expect(ran, `${args[0]}: ${ran.stdout}${ran.stderr}`).toMatchObject({ code: 0 });
  return ran;
}

/** A cluster that runs version 1, with a copy of its first client.json. */
async function started() {
  const folder = mkdtempSync(join(tmpdir(), "destiny-audit-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  mkdirSync(join(folder, "node_modules"));
  symlinkSync(join(CURRENT, "packages/destiny"), join(folder, "node_modules/destiny"));
  const module = join(folder, "counter.mjs");
  const first = join(folder, "client.json");
  writeFileSync(module, PROGRAM);
  const cluster = await TestCluster.start({
    replicas: 3,
    service: { name: "counter", version: "1" },
    module,
  });
  onTestFinished(() => cluster.close());
  copyFileSync(join(cluster.local.directory, "client.json"), first);
  const { v1 } = await import(pathToFileURL(module).href);
  const adder = async (directory: string): Promise<() => Promise<number>> => {
    const db = await connect(directory, { timeoutMillis: HANG_MILLIS });
    onTestFinished(() => db.close());
    return () => v1(db).add();
  };
  return { folder, module, first, local: cluster.local, adder };
}

test("a follower goes through an addition, an upgrade and the replacement of all first machines, and the audit holds", {
  timeout: HANG_MILLIS,
}, async () => {
  const { folder, module, first, local, adder } = await started();
  const out = join(folder, "history");
  const follow = ["follow", "--connect", first, "--out", out];
  const follower = new Command(follow);
  onTestFinished(() => void follower.child.kill("SIGKILL"));
  const add = await adder(local.directory);
  let added = 0;
  let isLoaded = true;
  const load = (async () => {
    for (; isLoaded; added += 1) await add();
  })();
  const changes = [
    () => local.replace(2),
    () => local.add(),
    () => succeeds("upgrade", "--dir", local.directory, "--service", "2"),
    () => local.replace(1),
    () => local.replace(0),
  ];
  for (const [ended, change] of changes.entries()) {
    await change();
    const hasFollowed = (): boolean => readHandovers(out).length > ended || follower.child.exitCode !== null;
    await until(`the follower has handover ${ended + 1}`, hasFollowed, HANG_MILLIS);
    expect(follower.child.exitCode, follower.stderr).toBeNull();
  }
  isLoaded = false;
  await load;
  await follower.interrupt();
  // No address in the first client.json answers any more.
  await succeeds(...follow, "--once");

  const audit = ["audit", out, "--connect", first, "--program", module];
  const { stdout } = await succeeds(...audit);
  expect(stdout).toMatch(
    /version of the service: "1" -> "2"\n {2}digest of the program: .*\n {2}approved by 1 of 1 administrators: \w{64}\n/,
  );
  const report = JSON.parse((await succeeds(...audit, "--json")).stdout) as AuditReport;
  const upgraded = report.changes[2]?.after ?? 0;
  expect(stdout).toMatch(
    new RegExp(`version 1, slots 1 to ${upgraded}\n.*version 2, from slot ${upgraded + 1}\n`),
  );
  expect(report.changes.map(({ isExecuted }) => isExecuted)).toEqual(changes.map(() => true));
  expect(report.commands).toBeGreaterThanOrEqual(added + changes.length);

  const late = ["--dir", local.directory, "--out", join(folder, "late"), "--once"];
  // Every member has joined later, and has fetched this short history from the members before.
  await succeeds("follow", "--dir", local.directory, "--out", join(folder, "whole"), "--once");
  await succeeds("audit", join(folder, "whole"), "--connect", first, "--program", module);
  await succeeds("audit", join(folder, "whole"), "--connect", first, "--allow-code", "approved");
  const exported = join(folder, "late.export");
  await succeeds("export", "--dir", local.directory, "--out", exported);
  for (let i = 0; i < 20; i += 1) await add();
  await succeeds("follow", ...late, "--from", exported);
  const lateAudit = ["audit", join(folder, "late"), "--connect", first, "--program", module];
  expect(await destiny(...lateAudit)).toMatchObject({ code: 1, stdout: expect.stringContaining("--from") });
  const fromExport = JSON.parse((await succeeds(...lateAudit, "--from", exported, "--json")).stdout);
  expect(fromExport.commands).toBeGreaterThanOrEqual(20);
  expect(fromExport.versions).toMatchObject([{ version: "2", fromSlot: fromExport.after + 1 }]);
  expect(fromExport.checkpoints).toBeGreaterThan(0);

  const handover = decodeHandover(readHandovers(out)[1] as Uint8Array, digestOf);
  saveHandover(out, 2, encodeHandover({ ...handover, state: digestOf(Uint8Array.of(1)) }));
  const changed = await destiny(...audit);
  expect(changed).toMatchObject({
    code: 1,
    stdout: expect.stringMatching(/FAILED at .*2\.handover\n.*no proof of epoch 2/),
  });
});

test("a restored cluster is audited from the export that it was made from", {
  timeout: HANG_MILLIS,
}, async () => {
  const { folder, module, local, adder } = await started();
  await (await adder(local.directory))();
  const exported = join(folder, "old.export");
  const directory = join(folder, "restored");
  await succeeds("export", "--dir", local.directory, "--out", exported);
  await local.stop();
  await succeeds(
    "init",
    "--from",
    exported,
    "--cluster",
    local.directory,
    "--dir",
    directory,
    "--program",
    module,
  );
  const restored = new LocalCluster(directory, { service: module });
  onTestFinished(() => restored.stop());
  await restored.start();
  expect(await (await adder(directory))()).toBe(2);

  const report = await followAndAudit(directory, "--program", module, "--from", exported);
  expect(report).toMatchObject({ after: restored.genesis.start?.slot, commands: 1 });
  const without = await destiny("audit", join(folder, "history"), "--program", module);
  expect(without).toMatchObject({ code: 2, stderr: expect.stringContaining("was made from an export") });
});
