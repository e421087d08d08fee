import { KeyValueClient } from "@destiny/client/key-value-client";
import { expect, onTestFinished, test } from "vitest";
import { TestCluster } from "./support/test-cluster.ts";

const CLIENTS_MAX = 8;

test("clients that are gone make room for new ones, and a client that was idle meanwhile goes on", async () => {
  const cluster = await TestCluster.start({ replicas: 3, parameters: { clientsMax: CLIENTS_MAX } });
  onTestFinished(() => cluster.close());
  const idle = new KeyValueClient(await cluster.client());
  await idle.put("key", "first");
  for (let number = 0; number < 2 * CLIENTS_MAX; number += 1) {
    const client = await cluster.client();
    await new KeyValueClient(client).put(`key ${number}`, "value");
    await client.close();
  }
  expect((await idle.delete("key")).value).toBe(true);
  await cluster.converged();
});
