import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, onTestFinished, test } from "vitest";
import { EARLY_NODE, installedNode } from "../support/other-node.ts";

const COMPARISON = ["--import", "./tools/typescript-sources.mjs", "lab/benchmarks/node-versions/main.ts"];

/** Compares this Node with another one. */
async function compare(
  signal: AbortSignal,
  other: string,
  ...options: string[]
): Promise<[status: number, output: string]> {
  const cwd = fileURLToPath(new URL("../..", import.meta.url));
  const child = spawn(process.execPath, [...COMPARISON, "--short", ...options, other], { cwd, signal });
  const chunks: Buffer[] = [];
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk) => chunks.push(chunk));
  const [status] = await once(child, "close");
  return [status, Buffer.concat(chunks).toString()];
}

test("no listed built-in differs between Node 26.1 and this one", { timeout: 600_000 }, async ({
  signal,
}) => {
  const [status, output] = await compare(signal, await installedNode(EARLY_NODE));
  expect(status, output).toBe(0);
  expect(Number(/cases of (\d+) subjects/.exec(output)?.[1]), output).toBeGreaterThan(1_000);
});

test("the comparison finds a function that differs", { timeout: 120_000 }, async ({ signal }) => {
  const folder = mkdtempSync(join(tmpdir(), "destiny-node-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const other = join(folder, "node");
  writeFileSync(join(folder, "change.cjs"), 'require("node:path").extname = () => ".other";');
  writeFileSync(other, `#!/bin/sh\nexec "${process.execPath}" -r "${folder}/change.cjs" "$@"`, {
    mode: 0o755,
  });

  const [status, output] = await compare(signal, other, "--only", "^node:path.extname ");
  expect([status, output]).toEqual([1, expect.stringContaining("1 subjects differ")]);
});
