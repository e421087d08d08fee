// Runs the job of docs/clients.md as it is printed.
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { defineService } from "destiny";
import { startCluster, testId } from "destiny/testing";
import { expect, onTestFinished, test } from "vitest";
import { ManualProject } from "../support/manual/manual-project.ts";
import { Program } from "../support/shell.ts";
import { until } from "../support/until.ts";

/** The calls of the manual's ledger. */
const ledger = defineService({
  name: "ledger",
  initial: () => ({}),
  commands: { transfer: (_state, _: { to: string; amount: number }) => 0 },
  queries: { balance: () => 0 },
});

test("two copies of the job pay each bonus once, although one is killed between a call and its cursor", async () => {
  const { folder } = new ManualProject();
  const pathOf = (name: string): string => join(folder, name);
  const cluster = await startCluster({
    program: pathOf("ledger.ts"),
    with: { [testId("alice")]: 1_000 },
    clients: ["alice", "bob"],
  });
  onTestFinished(() => cluster.stop());
  symlinkSync(cluster.directory, pathOf("cluster"));
  symlinkSync(cluster.keyFile("bob"), pathOf("bob.key"));
  const start = (file: string): Program => {
    const job = new Program(folder, [process.execPath, "--import", "destiny/typescript", "bonus.ts", file]);
    onTestFinished(() => void job.child.kill("SIGKILL"));
    return job;
  };
  const db = await cluster.client("alice");
  const pay = async (amounts: number[], ...jobs: Program[]): Promise<void> => {
    await Promise.all(amounts.map((amount) => ledger(db).transfer({ to: testId("bob"), amount })));
    for (const job of jobs)
      await expect.poll(() => job.output, { timeout: 50_000 }).toContain(`bonus for ${amounts.at(-1)}:`);
  };
  const first = start("a");
  const second = start("b");
  await pay([1, 2, 3, 4], first, second);
  const { cursor } = await db.withCursor(ledger).balance();
  await until(
    "the cursor is saved",
    () => existsSync(pathOf("a")) && readFileSync(pathOf("a"), "utf8") === cursor,
  );

  // The first copy alone pays the next bonus, and then blocks at a pipe in place of its file.
  execFileSync("mkfifo", [pathOf("a.new")]);
  second.child.kill("SIGSTOP");
  await pay([5], first);
  first.child.kill("SIGKILL");
  await once(first.child, "close");
  second.child.kill("SIGCONT");
  rmSync(pathOf("a.new"));
  await pay([6, 7], second);
  const restarted = start("a");
  await pay([8, 9, 10], restarted, second);

  expect(restarted.output).toMatch(/^bonus for 5: paid before\n/);
  expect((first.output + second.output + restarted.output).match(/paid$/gm)).toHaveLength(10);
  expect(await ledger(db).balance()).toBe(1_000 - 55 + 10);
});
