import { execFileSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { IS_FULL_RUN } from "@destiny/testkit/test-scope";
import { beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { costRows, inEachBuild, takeTurns } from "../../lab/benchmarks/cluster/against.ts";
import { BenchCluster } from "../../lab/benchmarks/cluster/bench-cluster.ts";
import { rounded, sumOf } from "../../lab/benchmarks/cluster/statistics.ts";
import { parseLoad } from "../../lab/benchmarks/counts/loads.ts";
import { COUNTING, type Counts, WorkCounter } from "../../lab/benchmarks/counts/work-counter.ts";
import { renewedPages } from "../../lab/benchmarks/tables/speed-page.ts";

// A busy machine makes smaller batches, takes longer, and reaches a checkpoint in another load. So these have budgets of their own,
// for three replicas together. Each slot takes at least two decisions. A second under load costs more than an idle one.
const SHARED_BUDGETS = {
  calls: { decision: 4_200, second: 12_000, checkpoint: 500_000 },
  readsAndWrites: { decision: 12, second: 120, checkpoint: 1_000 },
  bytesWritten: { decision: 6_000, second: 1_000, checkpoint: 9_000_000 },
};

// The most further work for one command, without that of an idle cluster. Without batches, a command would take two decisions.
// `npm run bench -- counts LOAD --top 30` shows where the calls are.
const BUDGETS = [
  { load: "1x1", rounds: 64, decisions: 2.5, calls: 1_200, readsAndWrites: 4, bytesWritten: 5_000 },
  { load: "64x1", rounds: 24, decisions: 0.4, calls: 1_200, readsAndWrites: 2, bytesWritten: 7_800 },
  { load: "put-64", rounds: 16, decisions: 0.4, calls: 1_300, readsAndWrites: 4, bytesWritten: 8_000 },
  { load: "get-64", rounds: 16, decisions: 0.4, calls: 1_200, readsAndWrites: 4, bytesWritten: 1_400 },
];

// The most JavaScript calls of `destiny gateway` for one call. These loads come last, because etcd's API turns on the store's history.
const GATEWAY_BUDGETS = [
  { load: "gateway-put-64", calls: 1_000 },
  { load: "gateway-get-64", calls: 1_050 },
  { load: "grpc-put-64", calls: 450 },
  { load: "grpc-range-64", calls: 700 },
];

// The most for one payment: alone, bundled, and of separate users. Calls and bytes are counted as above, and the others at one backup.
// `npm run bench -- counts pay-1 pay-64 users-pay-32` prints the counts.
const PAY_BUDGETS = [
  { load: "pay-1", slots: 2, runs: 1.5, treeAccesses: 10, hashes: 50, calls: 18_000, bytesWritten: 5_000 },
  { load: "pay-64", slots: 0.2, runs: 1.2, treeAccesses: 10, hashes: 26, calls: 9_500, bytesWritten: 1_800 },
  {
    load: "users-pay-32",
    slots: 0.5,
    runs: 1.2,
    treeAccesses: 10,
    hashes: 40,
    calls: 12_000,
    bytesWritten: 4_000,
  },
];

// The same for one transaction of order entry. Hashes and bytes have no budget, because they depend on whether a checkpoint falls into the count.
const ORDER_BUDGETS = [{ load: "orders-25", slots: 0.3, runs: 1.1, treeAccesses: 75, calls: 110_000 }];

const SERVICES = [
  { name: "a payment", budgets: PAY_BUDGETS },
  ...(IS_FULL_RUN ? [{ name: "order entry", budgets: ORDER_BUDGETS }] : []),
];

/** The work for one command that the {@link SHARED_BUDGETS} do not cover. */
function ownWork({ withoutIdle, commands, decisions, seconds, hasCheckpoint }: Counts) {
  const shared = ({ decision, second, checkpoint }: typeof SHARED_BUDGETS.calls): number =>
    (decisions * decision + seconds * second + (hasCheckpoint ? checkpoint : 0)) / commands;
  return {
    decisions: decisions / commands,
    calls: withoutIdle.calls - shared(SHARED_BUDGETS.calls),
    readsAndWrites: withoutIdle.reads + withoutIdle.writes - shared(SHARED_BUDGETS.readsAndWrites),
    bytesWritten: withoutIdle.bytesWritten - shared(SHARED_BUDGETS.bytesWritten),
  };
}

const PLAN = { protocol: "destiny", replicas: 3, nodeOptions: COUNTING };

describe.runIf(process.platform === "linux")("a cluster with the defaults of destiny init", () => {
  let counter: WorkCounter;
  beforeAll(async () => {
    const cluster = await BenchCluster.start(PLAN);
    counter = new WorkCounter(cluster);
    return cluster.stop;
  });

  test.for(BUDGETS)("stays within its budgets under the load $load", async (budget, { annotate }) => {
    const counted = await counter.count(parseLoad(budget.load), budget.rounds);
    const counts = ownWork(counted);
    await annotate(
      JSON.stringify(counts, (_, value) => (typeof value === "number" ? rounded(value) : value)),
    );

    expect(Math.min(...Object.values(counted.all)), "the least count").toBeGreaterThan(0);
    for (const name of ["decisions", "calls", "readsAndWrites", "bytesWritten"] as const)
      expect.soft(counts[name], name).toBeLessThanOrEqual(budget[name]);
  });

  test.runIf(IS_FULL_RUN).for(GATEWAY_BUDGETS)(
    "has a verifying gateway within its budget under $load",
    async (budget) => {
      const { gateway } = await counter.count(parseLoad(budget.load), 8);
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
    const cluster = await BenchCluster.start({ ...PLAN, program });
    const counter = new WorkCounter(cluster);
    onTestFinished(() => cluster.stop());
    for (const { load, ...budget } of budgets) {
      const counted = await counter.count(parseLoad(load));
      const found: Record<string, number> = { ...counted.steps, ...counted.withoutIdle };
      const counts: Record<string, number> = { ...counted.steps, ...ownWork(counted) };
      await annotate(JSON.stringify({ load, ...counts }));
      for (const [name, most] of Object.entries(budget)) {
        expect.soft(found[name], `${load}: lab/benchmarks/counts/steps.ts finds ${name}`).toBeGreaterThan(0);
        expect.soft(counts[name], `${load}: ${name}`).toBeLessThanOrEqual(most);
      }
    }
  },
);

test("the page on speed shows the recorded runs: npm run bench -- tables writes it anew", () => {
  for (const [file, text] of renewedPages()) expect(readFileSync(file, "utf8")).toBe(text);
});

test("npm run bench lists every benchmark", () => {
  const folder = join(import.meta.dirname, "../../lab/benchmarks");
  const usage = execFileSync(process.execPath, [join(folder, "run.mjs")], { encoding: "utf8" });
  const names = readdirSync(folder).filter((name) => existsSync(join(folder, name, "main.ts")));
  expect(usage.match(/(?<=^ {2})\S+/gm)).toEqual(names.sort());
});

test("the builds of a system take each turn together, and different systems do not", async () => {
  const systems = [...inEachBuild("a", new Map([["old", "folder"]])), ...inEachBuild("b", new Map())];
  const events: string[] = [];
  await takeTurns(systems, 2, async (_, name) => {
    events.push(name);
    await Promise.resolve();
    events.push("end");
  });
  expect(events.join()).toBe("a,a of old,end,end,b,end,b,end,a,a of old,end,end");
});

test("the ratio of two builds is taken within each round", () => {
  const costs = Object.entries({ a: [10, 40, 30], "a of old": [20, 80, 30] }).flatMap(([system, rounds]) =>
    rounds.map((micros) => ({ load: "pay", system, micros })),
  );
  expect(costRows(costs)).toEqual([["pay", "a of old", "30", "30", "0.50", "0.50 to 1.00"]]);
});
