import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { checkAndRecordRuntime } from "./runtime-record.ts";

test("a replica refuses a version of Node whose Math differs, until the operator accepts that version", () => {
  const directory = mkdtempSync(join(tmpdir(), "runtime-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const start = (acceptsChangedResults = false) =>
    checkAndRecordRuntime({ directory, acceptsChangedResults });
  const path = join(directory, "runtime.json");
  start();
  const { math } = JSON.parse(readFileSync(path, "utf8"));
  writeFileSync(path, JSON.stringify({ node: "v1", math }));
  start();
  writeFileSync(path, JSON.stringify({ node: "v1", math: { ...math, tanh: 1 } }));
  expect(start).toThrow(/computes Math.tanh differently from the one that ran this replica before \(v1\)/);
  start(true);
  start();
});
