import { setTimeout } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { KeyValueClient } from "../support/clients/key-value-client.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";

const CLIENTS_MAX = 8;

test("clients that are gone make room for new ones, and a client that was idle meanwhile goes on, although its clock is behind", async () => {
  const cluster = await TestCluster.start({ parameters: { clientsMax: CLIENTS_MAX } });
  onTestFinished(() => cluster.close());
  // A client keeps the clock that it finds when it connects.
  const { now } = Date;
  vi.stubGlobal(
    "Date",
    class extends Date {
      static override now = (): number => now() - 600_000;
    },
  );
  const idle = new KeyValueClient(await cluster.client().finally(() => vi.unstubAllGlobals()));
  await idle.put("key", "first");
  for (let number = 0; number < 2 * CLIENTS_MAX; number += 1) {
    const client = await cluster.client();
    await new KeyValueClient(client).put(`key ${number}`, "value");
    await client.close();
    // In so small a table, the floor would otherwise be within the tolerance for clocks.
    if (number === CLIENTS_MAX + 2) await setTimeout(1_000);
  }
  expect((await idle.delete("key")).value).toBe(true);
  await cluster.converged();
});
