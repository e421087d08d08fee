import { statSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { connect } from "destiny";
import { expect, onTestFinished, test } from "vitest";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { until } from "../support/until.ts";

const module = fileURLToPath(new URL("../support/services/costly-service.mjs", import.meta.url));
const CALLS = 30;
/** A call writes 500 entries, of at least six units of work each. */
const CALL_UNITS_MIN = 3_000;
const CHECKPOINT_UNITS = 16_384;

test("a restart repeats only the work since the last checkpoint, and parses no module again", async () => {
  // Neither the slots nor the bytes of these calls make a checkpoint due.
  const parameters = { orderWindow: 512, checkpointPeriod: 256, checkpointBytes: 16 * CHECKPOINT_UNITS };
  const service = { name: "costly", version: "1" };
  const cluster = await TestCluster.start({ parameters, module, service });
  onTestFinished(() => cluster.close());
  const { local } = cluster;
  const connection = await connect(local.directory);
  onTestFinished(() => connection.close());
  const db = (await import(module)).default(connection);
  for (let call = 0; call < CALLS; call += 1) await db.increaseAll();
  const metrics = `http://127.0.0.1:${local.genesis.replicas[2]?.http?.port}/metrics`;
  await cluster.stabilised();
  await until("the disk has caught up", async () =>
    /^destiny_store_pending_bytes \d{1,4}$/m.test(await (await fetch(metrics)).text()),
  );
  const cacheFile = (): number => statSync(join(local.replicaDirectory(2), "program.cache")).mtimeMs;
  const written = cacheFile();

  await local.kill(2);
  await local.startReplica(2);

  // The newest checkpoint may have been on its way to the disk.
  expect((await cluster.status(2)).commands).toBeLessThanOrEqual(
    2 * Math.ceil(CHECKPOINT_UNITS / CALL_UNITS_MIN),
  );
  expect(cacheFile()).toBe(written);
  await local.kill(1);
  expect(await db.increaseAll()).toBe(CALLS + 1);
});
