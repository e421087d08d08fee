import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { Command } from "../support/command.ts";
import { until } from "../support/until.ts";

const ENTRY = fileURLToPath(new URL("../../packages/cli/dist/main.js", import.meta.url));
const LIBRARY = new URL("../../packages/destiny/dist/index.js", import.meta.url);
let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "destiny-surroundings-"));
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(folder, { recursive: true });
});

function inShell(line: string): { status: number | null; stderr: string } {
  const script = `destiny() { "$NODE" "$ENTRY" "$@"; }; ${line}`;
  const env = { ...process.env, NODE: process.execPath, ENTRY };
  const { status, stderr } = spawnSync("sh", ["-c", script], { cwd: folder, env, encoding: "utf8" });
  return { status, stderr };
}

test.each([
  ["nothing", "destiny key new key > /dev/full", "ENOSPC"],
  ["only a part of the last write", "ulimit -f 1; destiny --help > help", "EFBIG"],
])("a command fails if its output takes %s", (_, line, code) => {
  const stderr = expect.stringMatching(`^destiny: the output is incomplete: ${code}`);
  expect(inShell(line)).toEqual({ status: 1, stderr });
});

test("a preload of NODE_OPTIONS runs only in the main thread of the process that the operator has started", async () => {
  const module = join(folder, "service.ts");
  writeFileSync(
    module,
    `import { defineService } from "${LIBRARY}";
    export default defineService({ name: "s", initial: () => ({}), commands: { run: (): null => null } });`,
  );
  const cluster = await TestCluster.make({ replicas: 3, module });
  onTestFinished(() => cluster.close());
  const runs = join(folder, "runs");
  for (const name of ["required", "imported"])
    writeFileSync(
      join(folder, `${name}.cjs`),
      `const place = [process.pid, require("node:worker_threads").threadId];
      require("node:fs").appendFileSync(${JSON.stringify(runs)}, \`${name} \${place}\\n\`);`,
    );
  vi.stubEnv("NODE_OPTIONS", `--require "${folder}/required.cjs" --import "${folder}/imported.cjs"`);
  vi.stubEnv("DESTINY_THREADS", "3");

  const replica = new Command(["start", "--config", cluster.local.replicaDirectory(0), "--program", module]);
  onTestFinished(() => void replica.child.kill("SIGKILL"));
  await until("the replica has its threads", () => replica.stderr.includes('"threads":3'));
  replica.child.kill("SIGTERM");
  expect(await replica.end()).toMatchObject({ code: 0 });

  const places = readFileSync(runs, "utf8").trim().split("\n");
  const expected = [`required ${replica.child.pid},0`, `imported ${replica.child.pid},0`];
  expect(new Set(places)).toEqual(new Set(expected));
  // The process replaces itself, and its last program must have the preloads too.
  expect(places.slice(-2)).toEqual(expected);
});

test("a client with destiny/typescript runs beside a required preload, which stays in the main thread", () => {
  writeFileSync(
    join(folder, "agent.cjs"),
    'require("node:assert").ok(require("node:worker_threads").isMainThread);',
  );
  writeFileSync(join(folder, "client.ts"), 'console.error("argument", process.argv[2] as string);');
  const loader = new URL("typescript.js", LIBRARY);
  expect(inShell(`NODE_OPTIONS="--require ./agent.cjs" "$NODE" --import ${loader} client.ts first`)).toEqual({
    status: 0,
    stderr: "argument first\n",
  });
});
