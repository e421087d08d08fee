import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setFlagsFromString } from "node:v8";
import { KeyValue } from "@destiny/core/key-value/key-value";
import {
  PORTABLE_POWERS_OPTION,
  usePortablePowers,
} from "@destiny/runtime/determinism/portable/portable-powers";
import { type Program, STORE_PROGRAM } from "@destiny/runtime/program/program";
import { expect, onTestFinished, test } from "vitest";
import { checkAndRecordRuntime } from "./runtime-record.ts";

function replicaOf(program: Program) {
  const directory = mkdtempSync(join(tmpdir(), "runtime-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return {
    path: join(directory, "runtime.json"),
    start: (acceptsChangedResults = false) =>
      checkAndRecordRuntime({ directory, acceptsChangedResults }, program),
  };
}

test("a replica refuses other results than at its last start, until the operator accepts them", () => {
  const { path, start } = replicaOf(STORE_PROGRAM);
  start();
  const { math } = JSON.parse(readFileSync(path, "utf8"));
  writeFileSync(path, JSON.stringify({ node: "v1", math }));
  start();
  writeFileSync(path, JSON.stringify({ node: "v1", math: { ...math, tanh: 1 } }));
  expect(start).toThrow("computes Math.tanh differently from its last start (v1)");
  start(true);
  start();
});

test("on an engine with other powers, a new replica starts only if its service runs in the realm", () => {
  usePortablePowers();
  replicaOf(new KeyValue()).start();
  setFlagsFromString("--use-std-math-pow");
  onTestFinished(() => setFlagsFromString(PORTABLE_POWERS_OPTION));
  replicaOf(STORE_PROGRAM).start();
  expect(replicaOf(new KeyValue()).start).toThrow("computes the operator ** differently from Node 26 on x64");
});
