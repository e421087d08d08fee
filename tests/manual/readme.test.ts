// What a newcomer does with the README: create a project, install the packed file in it, and run the example.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { succeeds } from "../support/clusters/operated-cluster.ts";
import { ManualProject } from "../support/manual/manual-project.ts";
import { run, runNpm } from "../support/shell.ts";

const folder = mkdtempSync(join(tmpdir(), "destiny-readme-"));
const project = join(folder, "app");

beforeAll(async () => {
  await succeeds("create", project);
  await runNpm(project, "install");
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

test("the README's commands print what it shows", () =>
  new ManualProject(join(project, "node_modules")).follow("README.md"));

test("the created project passes its own test", async () => {
  expect(await run(project, "npm", "test")).toMatch(/pass [1-9]/);
});

test("the created project's type check takes Temporal in a service, and refuses what a service lacks", async () => {
  const file = join(project, "service/language.ts");
  const absent = ["Math.sumPrecise", "Iterator.zip", "Promise.allKeyed", "WebAssembly.Module", "document"];
  const lines = absent.map((each) => `// @ts-expect-error\n${each};\n`);
  writeFileSync(file, `Temporal.Now.plainDateISO(Uint8Array.of().toBase64());\n${lines.join("")}`);
  onTestFinished(() => rmSync(file));
  for (const part of [".", "web"]) await run(project, "npx", "tsc", "-p", part);
});
