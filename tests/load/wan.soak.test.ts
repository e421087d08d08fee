import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { Command, destiny } from "../support/command.ts";
import { until } from "../support/until.ts";

const FOLDER = mkdtempSync(join(tmpdir(), "destiny-wan-"));
afterAll(() => rmSync(FOLDER, { recursive: true, force: true }));

/** Three replicas are in the first three regions. The last region has only clients. */
const TABLE = join(FOLDER, "offices.csv");
writeFileSync(TABLE, ",a,b,c,far\na,1,160,160,300\nb,160,1,160,400\nc,160,160,1,400\nfar,300,400,400,1\n");

test("bench --wan delays replicas and clients by the table", async () => {
  const load = ["--clients", "4", "--warmup", "1", "--duration", "4"];
  const { code, stdout, stderr } = await destiny(
    "bench",
    "--replicas",
    "3",
    "--wan",
    TABLE,
    ...load,
    "--json",
  );
  expect(code, stderr).toBe(0);
  const { errors, wan } = JSON.parse(stdout);
  expect([errors, wan.replicas]).toEqual([0, ["a", "b", "c"]]);
  const [a, , , far] = wan.regions;
  expect([a, far]).toMatchObject([
    { region: "a", clients: 1, chosen: 0 },
    { region: "far", clients: 1, chosen: 0 },
  ]);
  // With three replicas a command takes at least one round trip between them. A slow machine only adds to that.
  expect(a.latencyMs.p50).toBeGreaterThan(150);
  expect(far.latencyMs.p50).toBeGreaterThan(450);
});

test("up --wan shows the regions, delays the gateways' commands, and leaves the cluster's settings alone", async () => {
  const dir = join(FOLDER, "cluster");
  const flags = ["--replicas", "3", "--protocol", "destiny", "--no-relay-only"];
  expect((await destiny("init", ...flags, "--dir", dir)).code).toBe(0);
  const files = ["genesis.json", "client.json", "replica-1/genesis.json", "replica-1/replica.json"];
  const settings = (): string[] => files.map((file) => readFileSync(join(dir, file), "utf8"));
  const before = settings();
  const up = new Command(["up", "--dir", dir, "--wan", TABLE, "--json"]);
  try {
    await until("the cluster is up", () => {
      if (up.child.exitCode !== null) throw new Error(up.stderr);
      return up.stdout.endsWith("}\n");
    });
    const { replicas, page } = JSON.parse(up.stdout);
    expect(replicas).toMatchObject([{ region: "a" }, { region: "b" }, { region: "c" }]);
    const live = await (await fetch(new URL("/live", page))).json();
    expect(live).toMatchObject({ local: { regions: ["a", "b", "c"] } });
    const begun = performance.now();
    expect((await fetch(`${replicas[1].http}/kv/a`, { method: "PUT", body: "1" })).ok).toBe(true);
    expect(performance.now() - begun).toBeGreaterThan(150);
  } finally {
    await up.interrupt();
  }
  expect(settings()).toEqual(before);
});
