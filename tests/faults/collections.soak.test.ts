import { rmSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { connect } from "destiny";
import { afterAll, beforeAll, expect, test } from "vitest";
import { accounts } from "../../examples/accounts/service.ts";
import { FOUNDER } from "../support/clusters/founder.ts";
import { TestCluster } from "../support/clusters/test-cluster.ts";

const account = (digit: number): string => String(digit).repeat(64);

let cluster: TestCluster;

beforeAll(async () => {
  const module = fileURLToPath(new URL("../../examples/dist/accounts/service.js", import.meta.url));
  const founding = { bank: FOUNDER.id };
  cluster = await TestCluster.start({
    service: accounts,
    module,
    founding,
    checkpointPeriod: 4,
  });
});
afterAll(() => cluster.close());

test("collections survive the end of all replicas, and a replica without its disk gets them from the others", async () => {
  await using db = await connect(cluster.local.description, { key: FOUNDER.key });
  const bank = accounts(db);
  const pay = async (from: number, to: number): Promise<void> => {
    for (let i = from; i < to; i += 1) await bank.transfer({ to: account(i % 7), amount: i + 1 });
  };
  await pay(0, 30);
  await expect(bank.transfer({ to: account(2), amount: 1_000_000 })).rejects.toThrow("too low");
  const ids = [...cluster.local.processes.keys()];
  await Promise.all(ids.map((id) => cluster.local.kill(id)));
  await Promise.all(ids.map((id) => cluster.local.startReplica(id)));
  await pay(30, 40);

  await cluster.local.kill(2);
  rmSync(join(cluster.local.replicaDirectory(2), "data"), { recursive: true });
  await pay(40, 80);
  await cluster.local.startReplica(2);
  await pay(80, 90);
  const { checkpoint } = await cluster.converged();
  expect(checkpoint.digest).not.toBeNull();

  // From now on answers need replica 2, which has its state from the others.
  await cluster.local.kill(0);
  const sum = (last: number): number => (last * (last + 1)) / 2;
  expect(await bank.balance({ of: db.id })).toBe(1_000_000 - sum(90));
  const amounts = (await bank.history({ of: account(1), count: 3 })).map(({ amount }) => amount);
  expect(amounts).toEqual([86, 79, 72]);
  await cluster.local.startReplica(0);
});
