import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { openClient } from "@destiny/client/calls/open-client";
import { defineService } from "@destiny/core/service/defining/define-service";
import { LocalCluster } from "@destiny/operator/local/local-cluster";
import { afterEach, beforeEach, expect, test } from "vitest";
import { callCommand } from "../support/clients/call-command.ts";
import { Command, destiny } from "../support/command.ts";
import { until } from "../support/until.ts";

const SUM = defineService({
  name: "sum",
  initial: () => ({ sum: 0 }),
  commands: { add: (state, amount: number) => state.sum + amount },
});
const LIMIT = 'if (amount > 10) throw new Error("above the limit");';
let folder: string;
let running: Command | undefined;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "destiny-edited-"));
});

afterEach(async () => {
  await running?.interrupt();
  rmSync(folder, { recursive: true, force: true });
});

function writeService(condition: string): void {
  const module = new URL("../../packages/destiny/dist/index.js", import.meta.url).href;
  writeFileSync(
    join(folder, "sum.mjs"),
    `import { defineService } from ${JSON.stringify(module)};
    const add = (state, amount) => { ${condition} return (state.sum += amount); };
    export default defineService({ name: "sum", initial: () => ({ sum: 0 }), commands: { add } });`,
  );
}

function upArguments(...more: string[]): string[] {
  const place = ["--dir", join(folder, "cluster"), "--program", join(folder, "sum.mjs")];
  return ["up", "--replicas", "3", "--protocol", "destiny", "--anyone", "--json", ...place, ...more];
}

async function up(...more: string[]): Promise<Command> {
  const command = new Command(upArguments(...more));
  running = command;
  await until("it serves", () => command.stdout.includes("page") || command.child.exitCode !== null, 90_000);
  expect(command.child.exitCode, command.stderr).toBeNull();
  return command;
}

async function add(amount: number): Promise<number> {
  const client = await openClient({ cluster: new LocalCluster(join(folder, "cluster")).description });
  try {
    return await callCommand(client, SUM, "add", amount);
  } finally {
    await client.close();
  }
}

test("under destiny up, stop, edit and start keep the data as it was", async () => {
  writeService("");
  const first = await up();
  expect(await add(50)).toBe(50);
  expect((await first.interrupt()).code).toBe(0);

  writeService(LIMIT);
  await up();
  expect(await add(1)).toBe(51);
  await expect(add(50)).rejects.toThrow("above the limit");
});

test("after a crash, an edit that would undo an acknowledged command is refused until it is accepted", async () => {
  writeService("");
  const first = await up();
  expect(await add(50)).toBe(50);
  const { replicas } = JSON.parse(first.stdout) as { replicas: { pid: number }[] };
  for (const { pid } of replicas) process.kill(-pid, "SIGKILL");
  await first.end();

  writeService(LIMIT);
  const refused = await destiny(...upArguments());
  expect(refused.code).not.toBe(0);
  expect(refused.stderr).toMatch(/slot \d+: the command \["add",50\] now fails.*--accept-changed-results/);

  await up("--accept-changed-results");
  expect(await add(1)).toBe(1);
  const logs = [0, 1, 2].map((id) => readFileSync(join(folder, `cluster/replica-${id}/replica.log`), "utf8"));
  expect(logs.join("")).toContain("a changed result is accepted");
});
