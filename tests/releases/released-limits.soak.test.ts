import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { LocalCluster } from "@destiny/operator/local/local-cluster";
import { connect } from "destiny";
import { expect, onTestFinished, test } from "vitest";
import { destiny } from "../support/command.ts";
import { MixedCluster, STEP_MILLIS } from "../support/releases/mixed-cluster.ts";
import { CURRENT, releasedBuild } from "../support/releases/released-builds.ts";
import { run } from "../support/shell.ts";

const VERSION_7 = "5094fa0";
/** The first run builds the release. */
const HANG_MILLIS = 900_000;
/** So many copies count as one and a half times the limit, and level 7 counts none of them. */
const COPIES = 1_200;

const sourceOf = (version: number): string => `import { defineService } from "destiny";
export default defineService({
  name: "reports", version: "${version}", rules: "0.7", initial: () => ({}),
  commands: {
    copy(_, count) {
      const text = "a".repeat(100_000);
      let sum = 0;
      for (let at = 0; at < count; at++) sum += (text + at)[at].length;
      return sum;
    },
    idle: () => 0,
  },
});`;

/** Founds a cluster with 0.7.0. `start` runs all its replicas anew, with a checkout and a version of the service. */
async function found() {
  const cluster = new MixedCluster();
  const released = await releasedBuild(VERSION_7);
  onTestFinished(() => cluster.close());
  const { folder } = cluster;
  const directory = join(folder, "cluster");
  const build = (checkout: string, version: number) => {
    writeFileSync(join(folder, "reports.mjs"), sourceOf(version));
    return run(folder, process.execPath, join(checkout, "packages/cli/dist/main.js"), "build", "reports.mjs");
  };
  mkdirSync(join(folder, "node_modules"));
  symlinkSync(join(released, "packages/destiny"), join(folder, "node_modules/destiny"));
  await build(released, 1);
  const terms = [
    "-n",
    "3",
    "--dir",
    "cluster",
    "--program",
    "versions/reports-1.json",
    "--history",
    "auditors",
  ];
  await run(folder, process.execPath, join(released, "packages/cli/dist/main.js"), "init", ...terms);
  const urls = new LocalCluster(directory).genesis.replicas.map(
    ({ http }) => `http://127.0.0.1:${http?.port}/readyz`,
  );
  const start = async (checkout: string, version: number): Promise<void> => {
    await Promise.all(urls.map((_, id) => cluster.stopReplica(id)));
    for (const id of urls.keys())
      cluster.startReplica(id, checkout, "--program", `versions/reports-${version}.json`);
    for (const url of urls)
      await cluster.waitUntil("all are ready", async () => (await fetch(url).catch(() => null))?.ok === true);
  };
  const upgrade = async (...options: string[]): Promise<string> => {
    const { stdout, stderr } = await destiny("upgrade", "--dir", directory, ...options);
    return stdout + stderr;
  };
  await start(released, 1);
  const { default: service } = await import(pathToFileURL(join(folder, "reports.mjs")).href);
  const db = await connect(directory, { timeoutMillis: STEP_MILLIS });
  onTestFinished(() => db.close());
  return { start, upgrade, build, directory, calls: service(db) };
}

test(
  "a call of 0.7.0 passes after a raise to the newest level, and the next version warns of it",
  async () => {
    const { start, upgrade, build, directory, calls } = await found();
    expect(await calls.copy(COPIES)).toBe(COPIES);
    await start(CURRENT, 1);
    expect(await upgrade()).toMatch(
      new RegExp(`feature level: 7 -> ${NEWEST_FEATURE_LEVEL}.*epoch 1 is in force`, "s"),
    );
    expect(await calls.copy(COPIES)).toBe(COPIES);
    await calls.idle();

    await build(CURRENT, 2);
    await start(CURRENT, 2);
    const stranger = await upgrade("--service", "2", "--dry-run", "--key", join(directory, "client.key"));
    expect(stranger).toContain("it is not known whether a function is near its limit");
    expect(await upgrade("--service", "2")).toMatch(
      /WARNING: these functions.*\n {2}copy: (about|over) [\d,]{3,}%\n/,
    );
    await expect(calls.copy(COPIES)).rejects.toThrow("exceeded its limit");
  },
  HANG_MILLIS,
);

test(
  "a call of 0.7.0 that fails at level 8 passes again at the newest level",
  async () => {
    const { start, upgrade, calls } = await found();
    await start(CURRENT, 1);
    await calls.copy(4 * COPIES);
    expect(await upgrade("--features", "8")).toMatch(/WARNING: these functions.*\n {2}copy: /);
    await expect(calls.copy(COPIES)).rejects.toThrow("exceeded its limit");
    expect(await upgrade()).toContain("epoch 2 is in force");
    expect(await calls.copy(COPIES)).toBe(COPIES);
  },
  HANG_MILLIS,
);
