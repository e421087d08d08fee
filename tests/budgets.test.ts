import { readFileSync } from "node:fs";
import { IS_FULL_RUN } from "@destiny/testkit/test-scope";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { rounded, sumOf } from "../benchmarks/cluster/statistics.ts";
import { CountedCluster } from "../benchmarks/counts/counted-cluster.ts";
import { parseLoad } from "../benchmarks/counts/loads.ts";
import { renewedPages } from "../benchmarks/page/speed-page.ts";

// The most work that three replicas together may do for one command, without the work of an idle cluster. The margins are wider with
// many clients, because a busy machine changes the size of the batches. `npm run bench:counts -- LOAD --top 30` shows where the calls are.
const BUDGETS = [
  { load: "1x1", rounds: 64, calls: 9_800, readsAndWrites: 32, bytesWritten: 17_000 },
  { load: "64x1", rounds: 24, calls: 1_300, readsAndWrites: 3, bytesWritten: 8_000 },
  { load: "put-64", rounds: 16, calls: 1_800, readsAndWrites: 6, bytesWritten: 11_000 },
  { load: "get-64", rounds: 16, calls: 1_300, readsAndWrites: 5, bytesWritten: 1_500 },
];

// The most JavaScript calls of `destiny gateway` for one call. These loads come last, because etcd's API turns on the store's history.
const GATEWAY_BUDGETS = [
  { load: "gateway-put-64", calls: 1_000 },
  { load: "gateway-get-64", calls: 1_050 },
  { load: "grpc-put-64", calls: 450 },
  { load: "grpc-range-64", calls: 700 },
];

// The most for one payment. Calls and bytes are counted as above, and the others at one backup.
// `npm run bench:counts -- pay-1 pay-64` prints the counts.
const PAY_BUDGETS = [
  { load: "pay-1", slots: 2, runs: 1.5, treeAccesses: 10, hashes: 50, calls: 27_000, bytesWritten: 17_000 },
  { load: "pay-64", slots: 0.2, runs: 1.2, treeAccesses: 10, hashes: 26, calls: 9_000, bytesWritten: 2_000 },
];

// The same for one transaction of order entry. Hashes and bytes have no budget, because they depend on whether a checkpoint falls into the count.
const ORDER_BUDGETS = [{ load: "orders-25", slots: 0.3, runs: 1.1, treeAccesses: 75, calls: 92_000 }];

const SERVICES = [
  { name: "a payment", budgets: PAY_BUDGETS },
  ...(IS_FULL_RUN ? [{ name: "order entry", budgets: ORDER_BUDGETS }] : []),
];

describe.runIf(process.platform === "linux")("a cluster with the defaults of destiny init", () => {
  let cluster: CountedCluster | undefined;
  beforeAll(async () => {
    cluster = await CountedCluster.start({ protocol: "destiny", replicas: 3 });
  });
  afterAll(() => cluster?.stop());

  test.for(BUDGETS)("stays within its budgets under the load $load", async (budget, { annotate }) => {
    if (cluster === undefined) throw new Error("the cluster has not started");
    const { all, withoutIdle } = await cluster.count(parseLoad(budget.load), budget.rounds);
    const { calls, reads, writes, bytesWritten } = withoutIdle;
    const counts = { calls, readsAndWrites: reads + writes, bytesWritten };
    await annotate(
      JSON.stringify(counts, (_, value) => (typeof value === "number" ? rounded(value) : value)),
    );

    expect(Math.min(...Object.values(all)), "the least count").toBeGreaterThan(0);
    for (const name of ["calls", "readsAndWrites", "bytesWritten"] as const)
      expect.soft(counts[name], name).toBeLessThanOrEqual(budget[name]);
  });

  test.runIf(IS_FULL_RUN).for(GATEWAY_BUDGETS)(
    "has a verifying gateway within its budget under $load",
    async (budget) => {
      if (cluster === undefined) throw new Error("the cluster has not started");
      const { gateway } = await cluster.count(parseLoad(budget.load), 8);
      const calls = sumOf(gateway.map((each) => each.calls));
      expect(calls).toBeGreaterThan(0);
      expect(calls).toBeLessThanOrEqual(budget.calls);
    },
  );
});

test.runIf(process.platform === "linux").for(SERVICES)(
  "$name stays within its budgets",
  async ({ budgets }, { annotate }) => {
    const { program } = parseLoad(budgets[0]?.load ?? "");
    const cluster = await CountedCluster.start({ protocol: "destiny", replicas: 3, program });
    onTestFinished(() => cluster.stop());
    for (const { load, ...budget } of budgets) {
      const { steps, withoutIdle } = await cluster.count(parseLoad(load));
      const counts: Record<string, number> = { ...steps, ...withoutIdle };
      await annotate(JSON.stringify({ load, ...counts }));
      for (const [name, most] of Object.entries(budget)) {
        expect.soft(counts[name], `${load}: benchmarks/counts/steps.ts finds ${name}`).toBeGreaterThan(0);
        expect.soft(counts[name], `${load}: ${name}`).toBeLessThanOrEqual(most);
      }
    }
  },
);

test("the page on speed shows the recorded runs: npm run results:performance writes it anew", () => {
  for (const [file, text] of renewedPages()) expect(readFileSync(file, "utf8")).toBe(text);
});
