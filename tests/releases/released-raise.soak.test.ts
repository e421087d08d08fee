import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { LocalCluster } from "@destiny/operator/local/local-cluster";
import { connect } from "destiny";
import { expect, onTestFinished, test } from "vitest";
import { destiny } from "../support/command.ts";
import { EARLY_NODE, installedNode } from "../support/other-node.ts";
import { MixedCluster, STEP_MILLIS } from "../support/releases/mixed-cluster.ts";
import { CURRENT, releasedBuild } from "../support/releases/released-builds.ts";
import { expressionService, VALUES } from "../support/services/ordinary-expressions.ts";
import { run } from "../support/shell.ts";
import { refuseNativeCode } from "../support/without-native-code.ts";

const VERSION_5 = "87bb41d";
const VERSION_6 = "f5a7fcf";
const VERSION_7 = "5094fa0";
/** The first run builds the release. */
const HANG_MILLIS = 900_000;
/** Their events exceed the quota. */
const SALES = 96;
/** Node's default stack has room for this recursion only if the code is not counted. */
const DEPTH = 2_500;

/** Writes the service into a folder that imports a checkout. Returns the path of its module. */
function install(folder: string, checkout: string, rules: string | undefined): string {
  mkdirSync(join(folder, "node_modules"), { recursive: true });
  symlinkSync(join(checkout, "packages/destiny"), join(folder, "node_modules/destiny"));
  writeFileSync(join(folder, "service.mjs"), expressionService(rules));
  return join(folder, "service.mjs");
}

/** Founds a cluster with a checkout. `start` runs all its replicas anew with that checkout or the present one. */
async function found(checkout: string, rules: string | undefined) {
  const cluster = new MixedCluster();
  onTestFinished(() => cluster.close());
  // Version 0.6.0 cannot run a service in its realm on later releases of Node 26.
  cluster.releasedNode = await installedNode(EARLY_NODE);
  // Under the earlier rules, a service has Node's own modules, so only the software may change.
  cluster.currentNode = cluster.releasedNode;
  const { folder } = cluster;
  const directory = join(folder, "cluster");
  const first = install(join(folder, "first"), checkout, rules);
  const program = install(join(folder, "now"), CURRENT, rules);
  writeFileSync(join(folder, "fee.json"), "20");
  const terms = ["-n", "3", "--dir", "cluster", "--program", first, "--with", "fee.json", "--quota", "2MiB"];
  await run(folder, process.execPath, join(checkout, "packages/cli/dist/main.js"), "init", ...terms);
  const urls = new LocalCluster(directory).genesis.replicas.map(
    ({ http }) => `http://127.0.0.1:${http?.port}/readyz`,
  );
  const start = async (build: string): Promise<void> => {
    await Promise.all(urls.map((_, id) => cluster.stopReplica(id)));
    for (const id of urls.keys())
      cluster.startReplica(id, build, "--program", build === checkout ? first : program);
    for (const url of urls)
      await cluster.waitUntil("all are ready", async () => (await fetch(url).catch(() => null))?.ok === true);
  };
  const upgrade = async (...options: string[]): Promise<string> => {
    const { code, stdout, stderr } = await destiny("upgrade", "--dir", directory, ...options);
    expect(code, stdout + stderr).toBe(0);
    return stdout + stderr;
  };
  await start(checkout);
  return { start, upgrade, directory, nodeOptions: cluster.nodeOptions, ...(await fill(directory, program)) };
}

/** Makes the sales. `observe` gives all results, the stored keys, and the oldest event. */
async function fill(directory: string, program: string) {
  const { default: service } = await import(pathToFileURL(program).href);
  const db = await connect(directory, { timeoutMillis: STEP_MILLIS });
  onTestFinished(() => db.close());
  const calls = service(db);
  for (let at = 0; at < SALES; at += 8)
    await Promise.all(Array.from({ length: 8 }, (_, more) => calls.sell(at + more)));
  const oldestSale = async (): Promise<unknown> => {
    for await (const { data } of db.events(service)) return (data as { at: number }).at;
    return null;
  };
  const observe = async () => ({
    results: (
      await Promise.all(VALUES.flatMap((value) => [calls.command(value), calls.query(value)]))
    ).flat(),
    depth: await calls.recurse(DEPTH),
    parts: await calls.parts(),
    oldestSale: await oldestSale(),
  });
  return { observe };
}

/** Takes a release's cluster through new software, a raise and a restart, and compares after each step. */
async function raise(commit: string, rules?: string) {
  const cluster = await found(await releasedBuild(commit), rules);
  const released = await cluster.observe();
  expect(released.results.filter((each) => !each.endsWith("Error")).length).toBeGreaterThan(500);
  await cluster.start(CURRENT);
  expect.soft(await cluster.observe(), "with the new software").toEqual(released);
  const said = await cluster.upgrade();
  expect(said).toContain(`-> ${NEWEST_FEATURE_LEVEL}`);
  expect.soft(await cluster.observe(), "after the raise").toEqual(released);
  await cluster.start(CURRENT);
  expect.soft(await cluster.observe(), "after the restart").toEqual(released);
  return { cluster, released, said };
}

test.each(["0.5", "0.6", undefined])(
  "a cluster of 0.6.0 with the rules %s keeps its results and its data in a raise",
  async (rules) => {
    expect((await raise(VERSION_6, rules)).said).not.toMatch(/WARNING|--enter-realm|--limit-storage/);
  },
  HANG_MILLIS,
);

test(
  "a raise from level 6 is refused until the replicas can get a large stack, which needs no addon",
  async () => {
    const cluster = await found(await releasedBuild(VERSION_6), "0.6");
    const released = await cluster.observe();
    cluster.nodeOptions.push(refuseNativeCode("destiny_bls", "koffi"));
    await cluster.start(CURRENT);
    expect(await destiny("upgrade", "--dir", cluster.directory)).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/replica 2 is not ready: the stack.*--stack-size=7500/),
    });
    cluster.nodeOptions.splice(-1, 1, refuseNativeCode("destiny_bls"));
    await cluster.start(CURRENT);
    expect(await cluster.upgrade()).toMatch(/Upgrade these tools.*mirrors/s);
    expect(await cluster.observe()).toEqual(released);
  },
  HANG_MILLIS,
);

test(
  'a cluster of 0.7.0 with the rules "0.6" keeps its results and its data in a raise',
  async () => void (await raise(VERSION_7, "0.6")),
  HANG_MILLIS,
);

test(
  "a cluster of 0.5.0 keeps its results and its data until the steps that the raise offers",
  async () => {
    const { cluster, released, said } = await raise(VERSION_5);
    expect(released).toMatchObject({ oldestSale: 0, results: expect.arrayContaining(["v of fee: 20"]) });
    expect(said).toMatch(/--enter-realm.*of events are deleted.*--limit-storage/s);

    expect(await cluster.upgrade("--enter-realm", "--limit-storage")).toMatch(
      /WARNING: in the realm.*WARNING.*events/s,
    );
    const changed = await cluster.observe();
    expect(changed.results).not.toEqual(released.results);
    expect(changed.results).toContain('v.values().take(2).toArray() of Buffer.from("abc"): [97,98]');
    expect(changed.oldestSale).toBeGreaterThan(0);
    await cluster.start(CURRENT);
    expect.soft(await cluster.observe(), "after a restart in the realm").toEqual(changed);

    const named = await found(CURRENT, "0.5");
    expect((await named.observe()).results, "in a new cluster").toEqual(released.results);
  },
  HANG_MILLIS,
);
