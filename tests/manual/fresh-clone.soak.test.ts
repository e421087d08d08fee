import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { CURRENT } from "../support/releases/released-builds.ts";
import { run, runNpm } from "../support/shell.ts";

// CI itself runs `npm test` in a fresh clone.
test("npm start installs and builds in a fresh clone, and installs only once", async () => {
  const clone = mkdtempSync(join(tmpdir(), "destiny-clone-"));
  onTestFinished(() => rmSync(clone, { recursive: true, force: true }));
  await run(clone, "git", "clone", "--quiet", CURRENT, ".");
  const start = () => runNpm(clone, "start", "--silent", "--", "--help");

  expect(await start()).toMatch(/^installing the dependencies\nbuilding\nUsage: destiny up/);
  expect(await start()).toMatch(/^building\nUsage: destiny up/);
});
