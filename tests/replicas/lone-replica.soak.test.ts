import { once } from "node:events";
import { mkdirSync, openSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { hasAddon } from "@destiny/crypto/native-addon";
import { RUNTIME_OPTIONS } from "@destiny/node/process/launch";
import { LOG_FILE } from "@destiny/operator/local/replica-process";
import { childrenOf } from "@destiny/operator/local/resource-use";
import { afterAll, beforeAll, expect, test } from "vitest";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { Command } from "../support/command.ts";
import { processesWith } from "../support/processes.ts";
import { until } from "../support/until.ts";

/** One replica of four, started by `destiny start`. Its clients need the same reply from several. */
let cluster: TestCluster;

beforeAll(async () => {
  cluster = await TestCluster.make({ replicas: 4, protocol: "dqpbft" });
});
afterAll(() => cluster.close());

interface Started {
  readonly command: Command;
  readonly pid: number;
  readonly http: string;
}

/** Starts replica 0, and waits until it serves. */
async function start(log?: number): Promise<Started> {
  const command = new Command(["start", "--config", cluster.local.replicaDirectory(0)], log);
  await until("it serves", () => command.stdout.includes("\n") || command.child.exitCode !== null);
  const { pid, http } = JSON.parse(command.stdout) as { pid: number; http: { host: string; port: number } };
  return { command, pid, http: `http://${http.host}:${http.port}` };
}

function left(): number[] {
  return processesWith(cluster.local.replicaDirectory(0));
}

test("a replica that is started alone serves without waiting for the others", async () => {
  const { command, http } = await start();
  const answer = await fetch(`${http}/status`);
  expect(await answer.json()).toMatchObject({ replica: 0, links: [] });
  expect((await command.interrupt()).code).toBe(0);
});

test.runIf(process.platform === "linux" && hasAddon())(
  "destiny start gives its own process V8's heap options, and the status says that native code is in use",
  async () => {
    const { command, pid, http } = await start();
    const args = readFileSync(`/proc/${pid}/cmdline`, "utf8").split("\0");
    const status = await (await fetch(`${http}/status`)).json();
    expect((await command.interrupt()).code).toBe(0);
    expect(pid).toBe(command.child.pid);
    expect(args).toEqual(expect.arrayContaining([...RUNTIME_OPTIONS]));
    expect(status).toMatchObject({ nativeCode: true });
  },
);

test.runIf(process.platform === "linux")(
  "it keeps no other process; two signals at once, and a log on a full disk, do not keep it from a clean end",
  async () => {
    const { command, pid } = await start(openSync("/dev/full", "w"));
    expect(childrenOf(pid)).toEqual([]);
    process.kill(pid, "SIGTERM");
    process.kill(pid, "SIGTERM");
    expect((await command.end()).code).toBe(0);
    expect(left()).toEqual([]);
  },
);

test("a killed replica leaves no process behind, and can be started again at once", async () => {
  const { command, pid } = await start();
  expect(pid).toBe(command.child.pid);
  command.child.kill("SIGKILL");
  await once(command.child, "exit");
  const again = await start();
  expect((await again.command.interrupt()).code).toBe(0);
  await until("nothing is left", () => left().length === 0);
});

test.runIf(process.platform === "linux")(
  "whoever starts a replica is told why it ended, whatever becomes of its log",
  async () => {
    const folder = cluster.local.replicaDirectory(0);
    rmSync(join(folder, LOG_FILE), { force: true });
    symlinkSync("/dev/full", join(folder, LOG_FILE));
    mkdirSync(join(folder, "data"), { recursive: true });
    writeFileSync(join(folder, "data/data.mdb"), "");
    const { code, stderr } = await new Command(["up", "--dir", cluster.local.directory]).end();
    expect(code).toBe(2);
    expect(stderr).toMatch(/replica 0 did not start: The store's file .* is damaged: it is empty/);
  },
);
