import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { urlOf } from "@destiny/operator/local/fetch-status";
import { connect } from "destiny";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { followAndAudit } from "../support/clusters/audited.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { Command, destiny } from "../support/command.ts";
import { CURRENT } from "../support/releases/released-builds.ts";
import { until } from "../support/until.ts";

// A service changes its version on real processes, as docs/versions.md says.

const HANG_MILLIS = 600_000;
const folder = mkdtempSync(join(tmpdir(), "destiny-versions-"));
mkdirSync(join(folder, "node_modules"));
symlinkSync(join(CURRENT, "packages/destiny"), join(folder, "node_modules/destiny"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const VERSIONS = `
import { collection, defineService, revertTo, serve } from "destiny";
const common = { name: "shop", collections: { prices: collection() }, queries: { get: ({ prices }, item) => prices.get(item) } };
const v1 = defineService({ ...common, commands: { setEuros: ({ prices }, [item, euros]) => prices.set(item, euros) } });
const v2 = defineService({
  ...common,
  version: 2,
  previous: v1,
  convertsFrom: 1,
  initial: ({ prices }, founding) => prices.set("first", founding.price),
  convert({ prices }) {
    for (const [item, euros] of prices.entries()) {
      if (euros < 0) throw new Error(item + " has a negative price");
      while (euros === 0);
      prices.set(item, { cents: euros * 100 });
    }
  },
  commands: { setCents: ({ prices }, [item, cents]) => prices.set(item, { cents }) },
});
const v3 = revertTo(v1, {
  version: 3,
  previous: v2,
  convertsFrom: 2,
  convert({ prices }) {
    for (const [item, { cents }] of prices.entries()) prices.set(item, cents / 100);
  },
});
`;

function programOf(name: string, end: string): string {
  writeFileSync(join(folder, name), VERSIONS + end);
  return join(folder, name);
}

async function started(module: string) {
  const cluster = await TestCluster.start({ replicas: 3, service: { name: "shop", version: "1" }, module });
  onTestFinished(() => cluster.close());
  const db = await connect(cluster.local.directory, { timeoutMillis: HANG_MILLIS });
  onTestFinished(() => db.close());
  const { v1, v2 } = await import(pathToFileURL(programOf("clients.mjs", "export { v1, v2 };")).href);
  return { cluster, local: cluster.local, one: v1(db), two: v2(db) };
}

test("a service is upgraded once its conversion works, and is taken back", {
  timeout: HANG_MILLIS,
}, async () => {
  const program = programOf("shop.mjs", "export default v1;");
  const { local, one, two } = await started(program);
  const upgrade = (version: string) => ["upgrade", "--dir", local.directory, "--service", version];
  await one.setEuros(["tea", -1]);
  expect((await destiny(...upgrade("2"))).stderr).toMatch(/no replica has version 2/);
  programOf("shop.mjs", "export default v3;");
  for (const id of [0, 1, 2]) {
    await local.stopReplica(id);
    await local.startReplica(id);
  }

  const command = new Command(upgrade("2"));
  onTestFinished(() => void command.child.kill());
  const says = (text: string) =>
    until(text, () => (command.stdout + command.stderr).includes(text), HANG_MILLIS);
  await says("tea has a negative price");
  await one.setEuros(["tea", 0]);
  await says("the conversion has not ended");
  await one.setEuros(["tea", 3]);
  expect(await command.end()).toMatchObject({ code: 0 });
  expect(await two.get("tea")).toEqual({ cents: 300 });
  const gateway = urlOf(local.genesis.replicas[0]?.http ?? { host: "", port: 0 });
  const described = async () => (await fetch(`${gateway}/openapi.json`)).text();
  await until("the gateway describes version 2", async () => (await described()).includes("/call/setCents"));

  await two.setCents(["tea", 450]);
  expect(await destiny(...upgrade("3"))).toMatchObject({ code: 0 });
  expect(await one.get("tea")).toBe(4.5);
  await followAndAudit(local.directory, "--program", program);
});

test("a program that gives one instance of its service runs in later epochs", {
  timeout: HANG_MILLIS,
}, async () => {
  const program = programOf(
    "instance.mjs",
    `const inner = v1.create();
    await serve({ id: inner.id, state: inner.state, apply: (...given) => inner.apply(...given), query: (...given) => inner.query(...given) });`,
  );
  const { local, one } = await started(program);
  await one.setEuros(["tea", 3]);
  await local.replace(2);
  await one.setEuros(["rice", 4]);
  await local.replace(1);
  await local.stopReplica(0);
  expect([await one.get("tea"), await one.get("rice")]).toEqual([3, 4]);
});
