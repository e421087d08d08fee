// The store moves into the tree of the newest level, under a load whose history is checked.
import { join } from "node:path";
import { NEWEST_FEATURE_LEVEL, OLDEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { decodeValue, encodeGet, encodePutCommand } from "@destiny/core/key-value/plain-operations";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { decodeUtf8, encodeUtf8 } from "@destiny/core/wire/utf8";
import { TESTED_PROTOCOLS } from "@destiny/testkit/test-scope";
import { expect, onTestFinished, test } from "vitest";
import type { TestCluster } from "../support/clusters/test-cluster.ts";
import { destiny } from "../support/command.ts";
import { FaultScene } from "../support/faults/fault-scene.ts";
import { KEEP_OPEN } from "../support/releases/keep-open.ts";
import { until } from "../support/until.ts";

/** So many keys take hundreds of steps, which leaves time for the faults. */
const KEYS = 100_000;
const KEYS_PER_REQUEST = 500;
const HANG_MILLIS = 900_000;

function* portions(): Generator<string[]> {
  for (let first = 0; first < KEYS; first += KEYS_PER_REQUEST)
    yield Array.from({ length: KEYS_PER_REQUEST }, (_, at) => `ballast-${first + at}`);
}

async function fill(cluster: TestCluster): Promise<void> {
  const client = await cluster.client();
  for (const keys of portions())
    await client.submit(keys.map((key) => encodePutCommand(key, encodeUtf8(key))));
}

async function expectAllKeys(cluster: TestCluster): Promise<void> {
  const client = await cluster.client();
  for (const keys of portions()) {
    const { outcomes } = await client.submit(
      keys.map((key) => encodeOperation(OperationKind.Query, encodeGet(key))),
    );
    const values = outcomes.map((each) => (each.ok ? decodeValue(each.result) : undefined));
    expect(values.map((value) => value && decodeUtf8(value))).toEqual(keys);
  }
}

async function succeeds(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await destiny(...args);
  expect(code, stderr).toBe(0);
  return stdout;
}

test.for(TESTED_PROTOCOLS)(
  "$name: the move goes on after kills and an export, and a replica that was away gets the moved state",
  { timeout: HANG_MILLIS },
  async ({ name, faults }) => {
    const n = faults(4).kind === "hybrid" ? 3 : 4;
    const scene = await FaultScene.start(name, n, { featureLevel: OLDEST_FEATURE_LEVEL });
    const { cluster } = scene;
    const { local } = cluster;
    onTestFinished(() => cluster.close());
    await scene.load.pace.easeDuring(fill(cluster));
    const away = n - 1;
    const others = Array.from({ length: away }, (_, id) => id);
    const remaining = async (): Promise<number> => (await cluster.status(0)).move?.remainingBytes ?? 0;

    await succeeds("upgrade", ...KEEP_OPEN, "--dir", local.directory);
    // Without a quorum the move stands still.
    await scene.kill(1, away);
    const first = await remaining();
    const { stdout } = await destiny("status", "--dir", local.directory);
    expect(stdout).toMatch(/The data moves .*: \d+% done/);
    await scene.restart(1);
    await until("the move goes on", async () => (await remaining()) < 0.95 * first);
    const file = join(local.directory, "moving.destiny");
    await scene.strike(`${name}: all are killed in the move, and are back`, async () => {
      await scene.kill(...others);
      await succeeds("export", "--config", local.replicaDirectory(0), "--out", file);
      await scene.restart(0);
      expect(await remaining()).toBeGreaterThan(0);
      await scene.restart(...others.slice(1));
    });
    await succeeds("verify", file, "--dir", local.directory);
    await until("the data has moved", async () => (await cluster.status(0)).move === undefined, HANG_MILLIS);

    await scene.strike(`${name}: the absent replica is back`, () => scene.restart(away));
    await scene.settle();
    const status = await cluster.status(away);
    expect([status.epoch?.featureLevel, status.move]).toEqual([NEWEST_FEATURE_LEVEL, undefined]);
    // From now on answers need the replica that was away.
    await scene.kill(0);
    await expectAllKeys(cluster);
  },
);
