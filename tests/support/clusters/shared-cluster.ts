import { connect } from "destiny";
import { afterAll, beforeAll, expect } from "vitest";
import { TestCluster } from "./test-cluster.ts";

// A worker loads this module anew for each file. The replicas end with the worker, which holds their standard input.
const worker = globalThis as { idleCluster?: TestCluster | undefined };

/**
 * Lends this worker's key-value store to a file or a `describe`. The store has no keys, but
 * it has a history. The tests must not stop a replica or change a setting.
 */
export function useSharedCluster(): () => TestCluster {
  let cluster: TestCluster;
  beforeAll(async () => {
    cluster = worker.idleCluster ?? (await TestCluster.start());
    worker.idleCluster = undefined;
  });
  afterAll(() => cluster && giveBack(cluster));
  return () => cluster;
}

/** A harmed cluster fails the file that has used it, and the next file gets a new cluster. */
async function giveBack(cluster: TestCluster): Promise<void> {
  try {
    await cluster.closeClients();
    expect(cluster.takeLost()).toEqual([]);
    const epochs = (await cluster.statuses()).map(({ epoch }) => epoch?.number);
    expect(epochs, "the epochs of the shared cluster's replicas").toEqual(Array(cluster.n).fill(0));
    const db = await connect(cluster.local.directory);
    await db.deleteRange({ prefix: "" }).finally(() => db.close());
    worker.idleCluster = cluster;
  } catch (error) {
    await cluster.close();
    throw error;
  }
}
