import { afterAll, beforeAll } from "vitest";
import { TestCluster } from "./test-cluster.ts";

/** Starts a key-value store before the tests of a file or a `describe`, and ends it after them. */
export function useCluster(): () => TestCluster {
  let cluster: TestCluster;
  beforeAll(async () => {
    cluster = await TestCluster.start();
  });
  afterAll(() => cluster?.close());
  return () => cluster;
}
