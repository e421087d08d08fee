// Measures how long the deletion of 100,000 keys holds a put. `--reporter=verbose` prints the time.
import { connect } from "destiny";
import { Etcd3 } from "etcd3";
import { expect, onTestFinished, test } from "vitest";
import { startGateway, untilReady } from "../support/clusters/gateway-process.ts";
import { OperatedCluster, succeeds } from "../support/clusters/operated-cluster.ts";
import { freeAddress } from "../support/free-address.ts";

const KEYS = 100_000;
const VALUE = Buffer.alloc(100, "v");
const ALL = { key: Buffer.from("/registry/"), range_end: Buffer.from("/registry0") };

async function fill({ kv }: Etcd3): Promise<void> {
  let next = 0;
  const put = () => ({ request_put: { key: Buffer.from(`/registry/k/${KEYS + next++}`), value: VALUE } });
  const lane = async (): Promise<void> => {
    while (next < KEYS) await kv.txn({ success: Array.from({ length: 100 }, put) });
  };
  await Promise.all(Array.from({ length: 8 }, lane));
}

test("100,000 keys are deleted in one revision, and a put gets the next", { timeout: 300_000 }, async ({
  annotate,
}) => {
  const cluster = new OperatedCluster();
  onTestFinished(() => cluster.close());
  const key = cluster.path("org.key");
  const hosts = await freeAddress();
  await succeeds("key", "new", key);
  await cluster.run("init", "-n", "3", "--protocol", "destiny", "--clients", key);
  await Promise.all([0, 1, 2].map((id) => cluster.start(`cluster/replica-${id}`)));
  const gateway = await startGateway("--dir", cluster.directory, "--key", key, "--etcd", hosts);
  onTestFinished(() => void gateway.command.child.kill("SIGKILL"));
  await untilReady(gateway);
  const client = new Etcd3({ hosts });
  onTestFinished(() => client.close());
  await fill(client);
  await using other = await connect(cluster.directory, { timeoutMillis: 120_000 });
  await other.put("other", "before");

  const began = performance.now();
  const { deleted, header } = await client.kv.deleteRange(ALL);
  await other.put("other", "after");
  await annotate(`the put ended ${Math.round(performance.now() - began)} ms after the deletion began`);

  const at = Number(header.revision);
  const count = async (revision: number) =>
    (await client.kv.range({ ...ALL, revision, count_only: true })).count;
  expect([deleted, await count(at - 1), await count(at)].map(Number)).toEqual([KEYS, KEYS, 0]);
  expect((await client.get("other").exec()).kvs).toMatchObject([{ mod_revision: `${at + 1}` }]);
});
