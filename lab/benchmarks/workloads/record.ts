// The record of this benchmark, and its table.
import { median, numberText, ratioText } from "../cluster/statistics.ts";
import type { Table } from "../peers/record.ts";

export const WATCHES = 1_000;
export const READERS = 64;

type Figure =
  "create" | "list" | "eventP50" | "eventP99" | "eventCpu" | "reads" | "readCpu" | "range" | "memory";

/** Times in milliseconds, processor time in microseconds, reads per second, and memory in MB. */
export type WorkloadFigures = Partial<Record<Figure, number>>;

export interface WorkloadRecord {
  /** The programs' versions and the machine. */
  readonly conditions: string;
  readonly configMaps: number;
  readonly megabytes: number;
  readonly seconds: number;
  /** The puts a second beside the watches. */
  readonly rate: number;
  readonly turns: (WorkloadFigures & { readonly system: string; readonly round: number })[];
}

/** The medians, each with its ratio to etcd's. */
export function workloadTable({ configMaps, megabytes, rate, turns }: WorkloadRecord): Table {
  const titles: readonly [Figure, string][] = [
    ["create", `Kubernetes creates ${numberText(configMaps)} ConfigMaps, ms`],
    ["list", "Kubernetes lists them, ms"],
    ["eventP50", `${numberText(WATCHES)} watches, ${rate} puts/s: put to event, median ms`],
    ["eventP99", "put to event, p99 ms"],
    ["eventCpu", "servers' processor time for a put and its event, µs"],
    ["reads", `${READERS} callers read different keys, reads/s`],
    ["readCpu", "servers' processor time for a read, µs"],
    ["range", `range of ${megabytes} MB, ms`],
    ["memory", "gateway's peak memory, MB"],
  ];
  const systems = [...new Set(turns.map(({ system }) => system))];
  const valuesOf = (figure: Figure, system: string): number[] =>
    turns.filter((turn) => turn.system === system).flatMap((turn) => turn[figure] ?? []);
  const cellOf = (figure: Figure, system: string): string => {
    const own = valuesOf(figure, system);
    const etcd = valuesOf(figure, "etcd");
    const ratio = system === "etcd" ? "" : ratioText(own, etcd);
    return numberText(median(own)) + (ratio && ` (${ratio})`);
  };
  const rows = titles
    .filter(([figure]) => turns.some((turn) => figure in turn))
    .map(([figure, title]) => [title, ...systems.map((system) => cellOf(figure, system))]);
  return [["Workload (over etcd's)", ...systems], rows];
}
