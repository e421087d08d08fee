import { existsSync, mkdtempSync, rmSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import {
  describeFirstProgram,
  describeProgram,
  describeRestoredProgram,
} from "@destiny/operator/local/describe-program";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { TestCluster } from "../support/clusters/test-cluster.ts";

const folder = mkdtempSync(join(tmpdir(), "destiny-founding-"));
symlinkSync(fileURLToPath(new URL("../../node_modules", import.meta.url)), join(folder, "node_modules"));
afterAll(() => rmSync(folder, { recursive: true }));

function programWith(top: string, encoding: BufferEncoding = "utf8"): string {
  const path = join(folder, "service.mjs");
  const text = `${top}\nimport { defineService } from "destiny";
    export default defineService({ name: "shop", initial: () => ({ name: "Müller" }), commands: {} });`;
  writeFileSync(path, text, encoding);
  return path;
}

test("a founding refuses a program that no replica would start, also after an export", async () => {
  const program = programWith('import { DestinyError } from "destiny"; export const kept = DestinyError;');
  for (const describe of [describeProgram, describeRestoredProgram])
    await expect(describe(program)).rejects.toThrow(/cannot run.*DestinyError/);
});

test.each([
  ["latin1", "", 3],
  ["utf16le", "\uFEFF", 1],
] as const)("a founding refuses a source in %s", async (encoding, mark, line) => {
  const program = programWith(mark, encoding);
  await expect(describeProgram(program)).rejects.toThrow(
    `line ${line} of ${program} has a letter in another encoding`,
  );
});

test("a founding translates the program for the replicas on its own machine, and for no others", async () => {
  const module = programWith('console.error("the shop loads");');
  const plan = { module, ...(await describeFirstProgram(module, undefined, [])) };
  const here = await TestCluster.make(plan);
  onTestFinished(() => here.close());
  const elsewhere = await TestCluster.make({ ...plan, hostTemplate: "replica-{i}.example.org" });
  onTestFinished(() => elsewhere.close());
  const cacheOf = ({ local }: TestCluster): string => join(local.replicaDirectory(0), "program.cache");
  expect(existsSync(cacheOf(elsewhere))).toBe(false);

  // A replica replaces the file if it has translated anything.
  const { ino } = statSync(cacheOf(here));
  await here.local.startReplica(0);
  expect(statSync(cacheOf(here)).ino).toBe(ino);
  expect(here.log(0).match(/the shop loads/g)).toHaveLength(1);
});
