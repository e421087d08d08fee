import { LocalCluster } from "@destiny/node/operator/local/local-cluster";
import { expect, test } from "vitest";
import { EditableService } from "./support/editable-service.ts";
import { TestCluster } from "./support/test-cluster.ts";

const TWO_HOURS_LATER = "data:text/javascript,const { now } = Date; Date.now = () => now() + 7200000;";

test("a command that became due while all replicas were down runs before the first call", async () => {
  using service = new EditableService('context.schedule(context.now + 3_600_000, "count");');
  const cluster = await TestCluster.start({ replicas: 3, ...service.plan });
  const runtimeOptions = ["--import", TWO_HOURS_LATER];
  const later = new LocalCluster(cluster.local.directory, { service: service.plan.module, runtimeOptions });
  try {
    const client = await cluster.client();
    await service.call(client, "edited");
    expect(await service.call(client, "count")).toBe(1);
    await cluster.local.stop();
    await later.start();
    expect(await service.call(await cluster.client(), "count")).toBe(3);
  } finally {
    await later.stop();
    await cluster.close();
  }
});
