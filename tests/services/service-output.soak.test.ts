import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { LocalCluster } from "@destiny/operator/local/local-cluster";
import { connect } from "destiny";
import { startCluster } from "destiny/testing";
import { expect, onTestFinished, test, vi } from "vitest";
import { Command } from "../support/command.ts";
import buggy, { BUGGY_FILE } from "../support/services/buggy-service.ts";
import { until } from "../support/until.ts";

test("destiny up shows a service's output and errors once, and a restarted replica does not log them again", async () => {
  const directory = mkdtempSync(join(tmpdir(), "destiny-output-"));
  const up = new Command([
    "up",
    "--no-relay-only",
    "-n",
    "3",
    "--protocol",
    "destiny",
    "--program",
    BUGGY_FILE,
    "--dir",
    directory,
    "--json",
  ]);
  onTestFinished(async () => {
    up.child.kill("SIGINT");
    await up.end();
    rmSync(directory, { recursive: true, force: true });
  });
  await until("the cluster serves", () => up.stdout.endsWith("}\n"), 150_000);
  await using db = await connect(directory);
  await buggy(db).say("first\u001b[2J");
  await expect(buggy(db).bug()).rejects.toMatchObject({ message: "the service threw a TypeError" });
  await expect(buggy(db).ask()).rejects.toMatchObject({ message: "the service threw a TypeError" });
  await buggy(db).later();
  await until("the scheduled command has run", () => up.stderr.includes("scheduled command"));
  const log = (): string => readFileSync(join(directory, "replica-2", "replica.log"), "utf8");
  await expect(buggy(db).half()).rejects.toThrow("the result of half does not fit");
  const { http } = new LocalCluster(directory).genesis.replicas[0] ?? {};
  const refused = await fetch(`http://${http?.host}:${http?.port}/call/hidden`, { method: "POST" });
  expect(await refused.text()).toContain("the command hidden is internal");
  await buggy(db).say("second");
  await until("replica 2 has executed", () => log().includes("second { count: 2 }"));

  process.kill(JSON.parse(up.stdout).replicas[2].pid, "SIGKILL");
  await until("replica 2 has ended", () => up.stderr.includes("IS DOWN"));
  const restarted = await new LocalCluster(directory).startReplica(2);
  onTestFinished(async () => void (await restarted.kill()));
  await buggy(db).say("third");
  await until("all is shown", () => [log(), up.stderr].every((text) => text.includes("third { count: 3 }")));

  const by = `by ${db.id.slice(0, 16)}`;
  expect(up.stderr.match(/^.* (printed|failed):\n.*/gm)).toEqual([
    "the program printed:\n  the module is loaded",
    `command say ${by} printed:\n  first\\u001b[2J { count: 1 }`,
    ...["command bug", "query ask", "scheduled command bug"].map(
      (call) => `${call} ${by} failed:\n  TypeError: the original text`,
    ),
    expect.stringContaining(`command half ${by} failed:\n  Error: the result of half does not fit`),
    `command say ${by} printed:\n  second { count: 2 }`,
    `command say ${by} printed:\n  third { count: 3 }`,
  ]);
  expect(up.stderr).toMatch(/at mistake .*buggy-service\.ts:12:9/);
  expect(up.stderr).not.toContain("typed-service");
  expect(log().match(/count: 1|(scheduled )?command failed/g)).toEqual([
    "count: 1",
    "command failed",
    "scheduled command failed",
    "command failed",
  ]);
});

test("startCluster shows a command's TypeError once on standard error", async () => {
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  await using cluster = await startCluster({ program: BUGGY_FILE });
  await expect(buggy(cluster.db).bug()).rejects.toThrow("TypeError");
  await cluster.stop();
  expect(write.mock.calls.join().match(/the original text/g)).toHaveLength(1);
});
