import { execFileSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { present } from "@destiny/core/kernel/invariant";
import { IS_FULL_RUN } from "@destiny/testkit/test-scope";
import { expect, onTestFinished, test } from "vitest";
import { costRows, inEachBuild, takeTurns } from "../../lab/benchmarks/cluster/against.ts";
import { BenchCluster } from "../../lab/benchmarks/cluster/bench-cluster.ts";
import { rounded } from "../../lab/benchmarks/cluster/statistics.ts";
import { parseLoad } from "../../lab/benchmarks/counts/loads.ts";
import {
  COUNTING,
  type CountsRecord,
  recordOf,
  WorkCounter,
} from "../../lab/benchmarks/counts/work-counter.ts";
import { renewedPages } from "../../lab/benchmarks/tables/speed-page.ts";

/** A count may exceed its record by this factor. `npm run bench -- counts LOAD --top 30` shows where the calls are. */
const BUDGET = 1.25;
/** Readings of clocks and disks take a few slots meanwhile. Ordered reads would take 2 decisions for 64 reads. */
const DECISIONS_OF_READ = 1 / 64;

const GATEWAY_LOADS = ["gateway-put-64", "gateway-get-64", "grpc-put-64", "grpc-range-64"];
/** The records in lab/benchmarks/results, and the loads that are counted in the same order on one cluster. */
const RECORDS = [
  { name: "counts", loads: ["1x1", "64x1", "put-64", "get-64", ...(IS_FULL_RUN ? GATEWAY_LOADS : [])] },
  { name: "pay-counts", loads: ["pay-1", "pay-64", "users-pay-32"] },
  ...(IS_FULL_RUN ? [{ name: "order-counts", loads: ["orders-25"] }] : []),
];

/** What has a budget, for one command. */
function budgeted(counts: CountsRecord["loads"][number]): Record<string, number> {
  const { load, commands, decisions, withoutIdle, steps, gatewayCalls } = counts;
  if (gatewayCalls !== undefined) return { gatewayCalls };
  const { calls, reads, writes, bytesWritten } = withoutIdle;
  // An order's hashes and bytes depend on whether a checkpoint falls into the count.
  if (load.startsWith("orders") && steps !== undefined)
    return { calls, slots: steps.slots, runs: steps.runs, treeAccesses: steps.treeAccesses };
  const work = { calls, bytesWritten, decisions: decisions / commands };
  return steps === undefined ? { ...work, readsAndWrites: reads + writes } : { ...work, ...steps };
}

test.runIf(process.platform === "linux").for(RECORDS)(
  "the work for a command stays within its budget above the record $name",
  async ({ name, loads }, { annotate }) => {
    const file = join(import.meta.dirname, `../../lab/benchmarks/results/${name}.json`);
    const record = JSON.parse(readFileSync(file, "utf8")) as CountsRecord;
    const { program } = parseLoad(loads[0] ?? "");
    const cluster = await BenchCluster.start({
      protocol: "destiny",
      replicas: 3,
      nodeOptions: COUNTING,
      program,
    });
    onTestFinished(() => cluster.stop());
    const counter = new WorkCounter(cluster);
    const allCounted: CountsRecord["loads"][number][] = [];
    for (const load of loads) allCounted.push(recordOf(load, await counter.count(parseLoad(load))));
    const shown = allCounted.map((counted) => ({ load: counted.load, ...budgeted(counted) }));
    await annotate(JSON.stringify(shown, (_, value) => (typeof value === "number" ? rounded(value) : value)));

    for (const counted of allCounted) {
      const { load } = counted;
      const recorded = present(
        record.loads.find((each) => each.load === load),
        `a record of ${load}`,
      );
      const found = budgeted(counted);
      expect(counted.commands, `${load}: commands`).toBe(recorded.commands);
      for (const [count, value] of Object.entries(budgeted(recorded))) {
        const isDecisionOfRead = load === "get-64" && count === "decisions";
        const budget = isDecisionOfRead ? DECISIONS_OF_READ : BUDGET * value;
        expect.soft(found[count], `${load}: ${count}`).toBeLessThanOrEqual(budget);
        // A renamed function would otherwise drop out of lab/benchmarks/counts/steps.ts unnoticed.
        if (value > 0 && !isDecisionOfRead) expect.soft(found[count], `${load}: ${count}`).toBeGreaterThan(0);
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
