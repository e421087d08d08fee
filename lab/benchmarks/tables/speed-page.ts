// The parts of the pages that follow from the records in lab/benchmarks/results.

import { existsSync, readFileSync } from "node:fs";
import { type Comparison, callsTable, seriesOf, statesTable } from "../applications/record.ts";
import { median, numberText } from "../cluster/statistics.ts";
import { stepsTable } from "../counts/steps.ts";
import type { CountsRecord } from "../counts/work-counter.ts";
import type { Run } from "../links/record.ts";
import { conditionsOf, scenarioTexts, throughputTable } from "../links/report.ts";
import {
  busiestTable,
  busiestText,
  type PeersRecord,
  ratiosTable,
  speedTable,
  type Table,
} from "../peers/record.ts";
import { type WorkloadRecord, workloadTable } from "../workloads/record.ts";
import { readmeTable } from "./readme-table.ts";

/** Each page with its generated parts written anew. Each part stands between `<!-- NAME -->` and `<!-- /NAME -->`. */
export function renewedPages(): [URL, string][] {
  const parts = {
    links: partOf("links", linksPart),
    peers: partOf("peers", peersPart),
    gateway: partOf("gateway", (record: PeersRecord) => peersPart({ ...record, firstTurns: {} })),
    workloads: partOf("workloads", workloadsPart),
    reads: partOf("reads", workloadsPart),
    applications: partOf("applications", (record: Comparison[]) =>
      applicationsPart(record.filter(({ application }) => application !== "orders")),
    ),
    orders: partOf("applications", (record: Comparison[]) =>
      applicationsPart(record.filter(({ application }) => application === "orders")),
    ),
  };
  const counts = {
    counts: partOf("counts", countsPart),
    "pay-counts": partOf("pay-counts", ({ loads }: CountsRecord) => [
      markdownOf(stepsTable([...loads, ...(recordOf<CountsRecord>("order-counts")?.loads ?? [])])),
    ]),
  };
  const speed = partOf("peers", readmePart);
  return [
    renewed("docs/performance.md", { machine: partOf("applications", machinePart) }),
    renewed("docs/experiments/benchmarks.md", parts),
    renewed("lab/benchmarks/results/README.md", counts),
    renewed("README.md", { speed }),
  ];
}

function renewed(path: string, parts: Readonly<Record<string, string>>): [URL, string] {
  const file = new URL(`../../../${path}`, import.meta.url);
  let page = readFileSync(file, "utf8");
  for (const [name, text] of Object.entries(parts)) {
    const place = new RegExp(`(?<=<!-- ${name} -->).*(?=<!-- /${name} -->)`, "s");
    if (!place.test(page)) throw new Error(`${path} has no part ${name}`);
    page = page.replace(place, () => `\n\n${text}\n\n`);
  }
  return [file, page];
}

function recordOf<T>(name: string): T | undefined {
  const file = new URL(`../results/${name}.json`, import.meta.url);
  return existsSync(file) ? (JSON.parse(readFileSync(file, "utf8")) as T) : undefined;
}

function partOf<T>(name: string, describe: (record: T) => string[]): string {
  const record = recordOf<T>(name);
  return record === undefined ? "No run is recorded for this version." : describe(record).join("\n\n");
}

function applicationsPart(record: readonly Comparison[]): string[] {
  const runs = [...new Set(record.map(({ conditions }) => conditions))].flatMap((conditions) => [
    conditions,
    markdownOf(callsTable(record.filter((each) => each.conditions === conditions))),
  ]);
  return [...runs, markdownOf(statesTable(record))];
}

function machinePart(record: readonly Comparison[]): string[] {
  const titles = {
    alone: "one user, without pauses",
    light: "separate users, light load",
    users: "separate users, full load",
    crowd: "thousands of separate users, full load",
    bundled: "bundled, full load",
  };
  const payments = record
    .flatMap(({ turns }) => turns)
    .filter(({ load, system }) => load === "pay" && system === "dqpbft");
  const rows = seriesOf(payments).map(([{ callers }, turns]) => {
    const rate = median(turns.map(({ perSecond }) => perSecond));
    const millis = median(turns.map(({ cpuMicros }) => cpuMicros)) / 1_000;
    const cores = ((rate * millis) / 1_000).toFixed(2);
    const busiest = busiestText(median(turns.flatMap(({ busiestMicros }) => busiestMicros ?? [])));
    return [titles[callers], numberText(rate), numberText(millis), cores, busiest];
  });
  return [
    markdownOf([
      ["Callers", "Payments/s", "Processor ms a payment", "Cores in use", "Busiest thread, and derived rate"],
      rows,
    ]),
  ];
}

function linksPart(runs: readonly Run[]): string[] {
  const points = runs.filter(({ scenario }) => scenario === "throughput");
  const throughput = points.length === 0 ? [] : [conditionsOf(points), markdownOf(throughputTable(points))];
  return [...throughput, ...scenarioTexts(runs)];
}

function peersPart(record: PeersRecord): string[] {
  const { version, node, etcd, processor, cores, rounds, seconds, warmup, failures } = record;
  if (failures.length > 0) throw new Error(`the recorded run has failed turns:\n${failures.join("\n")}`);
  return [
    `Destiny ${version}, Node ${node} and etcd ${etcd} on ${cores} cores (${processor}). ` +
      `Commands per second and median latency are medians of ${rounds} turns of ${seconds} s, after a warm-up of ${warmup}.`,
    ...[speedTable(record), ratiosTable(record), busiestTable(record)]
      .filter(([, rows]) => rows.length > 0)
      .map(markdownOf),
  ];
}

function readmePart(record: PeersRecord): string[] {
  const { version, node, cores, processor } = record;
  return [
    markdownOf(readmeTable(record)),
    `These are medians of one run of Destiny ${version} with Node ${node}, on loopback.\n` +
      `All processes share ${cores} cores (${processor}).`,
  ];
}

function workloadsPart(record: WorkloadRecord): string[] {
  return [record.conditions, markdownOf(workloadTable(record))];
}

function countsPart({ loads }: CountsRecord): string[] {
  const rows = loads.map(({ load, all, gatewayCalls }) => [
    `\`${load}\``,
    ...[all.calls, all.reads + all.writes, all.bytesWritten].map(numberText),
    gatewayCalls === undefined ? "" : numberText(gatewayCalls),
  ]);
  return [
    markdownOf([
      ["Load", "JavaScript calls", "Reads and writes", "Bytes written", "Calls in `destiny gateway`"],
      rows,
    ]),
  ];
}

function markdownOf([headings, rows]: Table): string {
  const lineOf = (cells: readonly string[]): string => `| ${cells.join(" | ")} |`;
  return [lineOf(headings), `|${"---|".repeat(headings.length)}`, ...rows.map(lineOf)].join("\n");
}
