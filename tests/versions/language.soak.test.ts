import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { OLDEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { describeFirstProgram } from "@destiny/operator/local/describe-program";
import { expect, onTestFinished, test } from "vitest";
import { succeeds } from "../support/clusters/operated-cluster.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { KEEP_OPEN } from "../support/releases/keep-open.ts";

const sourceOf = (version: number, top: string, due: string): string => `
  import { defineService } from "destiny";
  ${top}
  export default defineService({
    name: "dates", version: ${version}, rules: "0.7", initial: () => ({}),
    commands: { due: (state) => (state.due = ${due}) },
  });`;

test("a version of level 9 keeps its language through a raise, and its successor loads with Temporal", async () => {
  const folder = mkdtempSync(join(tmpdir(), "destiny-language-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  mkdirSync(join(folder, "node_modules"));
  symlinkSync(join(import.meta.dirname, "../../packages/destiny"), join(folder, "node_modules/destiny"));
  const module = join(folder, "installed.json");
  async function install(version: number, top: string, due: string): Promise<void> {
    writeFileSync(join(folder, "dates.mjs"), sourceOf(version, top, due));
    await succeeds("build", join(folder, "dates.mjs"));
    cpSync(join(folder, `versions/dates-${version}.json`), module);
  }

  await install(1, "", "typeof Temporal");
  const described = await describeFirstProgram(module, undefined, []);
  const parameters = { featureLevel: OLDEST_FEATURE_LEVEL };
  const cluster = await TestCluster.start({ replicas: 3, parameters, module, ...described });
  onTestFinished(() => cluster.close());
  const { local } = cluster;
  const where = ["--dir", dirname(local.replicaDirectory(0))];
  const due = (): Promise<string> => succeeds("call", "due", ...where);
  async function restart(...ids: number[]): Promise<void> {
    for (const id of ids) {
      await local.kill(id);
      await local.startReplica(id);
    }
  }

  await succeeds("upgrade", ...KEEP_OPEN, ...where);
  expect(await due()).toContain("undefined");

  const top = 'const START = Temporal.ZonedDateTime.from("2027-03-27T02:30[Europe/Berlin]");';
  await install(
    2,
    top,
    "START.add({ days: 1 }).toString() + Temporal.Now.timeZoneId() + Temporal.Now.instant().toString()",
  );
  await restart(0, 1, 2);
  expect(await due()).toContain("undefined");

  await succeeds("upgrade", "--program", module, ...where);
  expect(await due()).toContain("2027-03-28T03:30:00+02:00[Europe/Berlin]UTC");
  await restart(2);
  await due();
  await cluster.converged(1);
});
