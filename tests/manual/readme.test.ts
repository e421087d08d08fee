// What a newcomer does with the README: create a project, install the packed file in it, and run the example.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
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
