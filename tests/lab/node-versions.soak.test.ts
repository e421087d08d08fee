import { spawn } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { installedNode } from "../support/other-node.ts";

const COMPARISON = ["--import", "./tools/typescript-sources.mjs", "lab/benchmarks/node-versions/main.ts"];

/** Compares this Node with Node 22, which has another engine and another parser of URLs. */
async function compare(signal: AbortSignal, ...options: string[]): Promise<[status: number, output: string]> {
  const other = await installedNode("22");
  const cwd = fileURLToPath(new URL("../..", import.meta.url));
  const child = spawn(process.execPath, [...COMPARISON, "--short", ...options, other], { cwd, signal });
  const chunks: Buffer[] = [];
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk) => chunks.push(chunk));
  const [status] = await once(child, "close");
  return [status, Buffer.concat(chunks).toString()];
}

test("no listed built-in differs between two versions of Node", { timeout: 600_000 }, async ({ signal }) => {
  const [status, output] = await compare(signal);
  expect(status, output).toBe(0);
  expect(Number(/cases of (\d+) subjects/.exec(output)?.[1]), output).toBeGreaterThan(1_000);
});

test("at level 8, the comparison finds the URLs that differ", { timeout: 120_000 }, async ({ signal }) => {
  const [status, output] = await compare(signal, "--level", "8", "--only", "^URL.prototype.port ");
  expect([status, output]).toEqual([1, expect.stringContaining("1 subjects differ")]);
});
