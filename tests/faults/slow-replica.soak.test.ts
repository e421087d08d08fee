// The times of these cases are judged in lab/check/src/slow/held-requests.test.ts.
import { setTimeout } from "node:timers/promises";
import { connect } from "destiny";
import { afterAll, beforeAll, expect, test } from "vitest";
import { KeyValueClient } from "../support/clients/key-value-client.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { FROM_SOURCES } from "../support/from-sources.ts";

let cluster: TestCluster;

beforeAll(async () => {
  const preload = new URL("../support/faults/slow-replica.mjs", import.meta.url);
  cluster = await TestCluster.start({
    replicas: 3,
    checkpointPeriod: 64,
    runtimeOptions: [...FROM_SOURCES, "--import", preload.href],
  });
});
afterAll(() => cluster.close());

test("a client leaves a coordinator that holds its request and claims progress", async () => {
  const client = await cluster.client({ coordinator: 2 });
  const store = new KeyValueClient(client);
  await store.put("a", "served");
  await store.put("a", "held");
  expect(client.coordinator).not.toBe(2);
});

test("a short call behind a new connection's long request that is held makes the client leave as well", async () => {
  const client = await cluster.client({ coordinator: 2 });
  const store = new KeyValueClient(client);
  await store.put("a", "served");
  const long = store.put("held", new Uint8Array(100_000));
  await setTimeout(2_000);
  await Promise.all([long, store.put("a", "short")]);
  expect(client.coordinator).not.toBe(2);
});

test("a renewal behind a held request is answered through another coordinator", async () => {
  const db = await connect(cluster.local.directory, { coordinator: 2 });
  const { id } = await db.grantLease(60_000);
  const held = db.put("held", "x".repeat(200_000)).catch(() => null);
  await setTimeout(100);
  const first = await Promise.race([held.then(() => "put"), db.keepAlive(id).then(() => "renewal")]);
  await db.close();
  expect(first).toBe("renewal");
});

test("the clients of other coordinators are served beside batches that trickle", async () => {
  const correct = new KeyValueClient(await cluster.client({ seed: cluster.seedAt(0) }));
  const loyal = new KeyValueClient(await cluster.client({ seed: cluster.seedAt(2) }));
  for (let round = 0; round < 3; round += 1) {
    await loyal.put("ballast", new Uint8Array(100_000).fill(round));
    await correct.put("a", "b");
    expect((await correct.get("ballast")).value?.at(-1)).toBe(round);
  }
});
