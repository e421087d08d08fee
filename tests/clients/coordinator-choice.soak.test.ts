import { expect, test } from "vitest";
import { KeyValueClient } from "../support/clients/key-value-client.ts";
import { useCluster } from "../support/clusters/use-cluster.ts";

const shared = useCluster();

test("a client is coordinated by the replica that its program names, and the key's next session is not", async () => {
  const cluster = shared();
  const seed = cluster.seedAt(0);
  const first = await cluster.client({ seed, coordinator: "assigned" });
  expect(first.coordinator).toBe(0);
  await new KeyValueClient(first).put("a", "1");
  await first.close();

  const second = await cluster.client({ seed, coordinator: 2 });
  expect(second.coordinator).toBe(2);
  for (const value of ["2", "3"]) await new KeyValueClient(second).put("a", value);
  await second.close();

  const third = await cluster.client({ seed, coordinator: "assigned" });
  const { value } = await new KeyValueClient(third).get("a");
  expect([new TextDecoder().decode(value), third.coordinator]).toEqual(["3", 0]);
});
