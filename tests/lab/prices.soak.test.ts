import { spawn } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";

const SEARCH = ["--import", "./tools/typescript-sources.mjs", "lab/benchmarks/prices/main.ts"];

const isLinux = process.platform === "linux";

async function searched(signal: AbortSignal, options: string[]): Promise<{ status: number; output: string }> {
  const cwd = fileURLToPath(new URL("../..", import.meta.url));
  // Only `--rounds` ends a search, so that every machine examines the same cases.
  const search = spawn(process.execPath, [...SEARCH, "--seconds", "300", ...options], { cwd, signal });
  const chunks: Buffer[] = [];
  for (const stream of [search.stdout, search.stderr]) stream.on("data", (chunk) => chunks.push(chunk));
  const [status] = await once(search, "close");
  return { status, output: Buffer.concat(chunks).toString() };
}

/** Expects that a search examines some cases, and has no finding that makes it fail. */
async function expectNoFault(signal: AbortSignal, casesMin: number, ...options: string[]): Promise<void> {
  const { status, output } = await searched(signal, options);
  expect(status, output).toBe(0);
  expect(Number(/(\d+) cases of/.exec(output)?.[1]), output).toBeGreaterThan(casesMin);
}

test.runIf(isLinux)(
  "a short search finds no call that takes three processor seconds or 600 MB",
  { timeout: 300_000 },
  ({ signal }) => expectNoFault(signal, 10, "--rounds", "0.01", "--margin", "3", "--draws", "4"),
);

test.runIf(isLinux)(
  "the search reaches the functions of a sealed value, and finds a call that exceeds a low bound",
  { timeout: 300_000 },
  async ({ signal }) => {
    const only = String.raw`^export destiny\.sealed\(\)\.readersOf`;
    const { status, output } = await searched(signal, ["--only", only, "--rounds", "1", "--margin", "0.02"]);
    expect(output).toContain("too cheap: export destiny.sealed().readersOf");
    expect(status).toBe(1);
  },
);

// Other work on the machine only makes a call slower. The margin is for a processor whose steps take 2 ns.
test.runIf(isLinux)(
  "everyday operations count less than fifteen times their cost",
  { timeout: 300_000 },
  ({ signal }) => {
    const only = String.raw`^everyday .*(ids\[2\]|"Z"|"depot"|toDateString|Math.max)`;
    return expectNoFault(signal, 4, "--only", only, "--rounds", "1", "--margin", "5");
  },
);
