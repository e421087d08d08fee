// The record of a run, and the tables that follow from it.
import { median, numberText, ratioText } from "../cluster/statistics.ts";
import { LOADS, LONE, type Load } from "./loads.ts";
import type { Figures } from "./turn.ts";

/** The clusters of Destiny that take every load, with the default protocol first. */
export const ARRANGEMENTS = {
  dqpbft: { protocol: "dqpbft", replicas: 4 },
  destiny: { protocol: "destiny", replicas: 3 },
  external: { protocol: "destiny", replicas: 3, hasExternalSigners: true },
} as const;

/** One turn of one system under one load. */
export interface Turn extends Figures {
  readonly load: string;
  readonly system: string;
  readonly round: number;
}

/** What this benchmark writes as JSON. */
export interface PeersRecord {
  readonly version: string;
  readonly node: string;
  readonly etcd: string | null;
  readonly processor: string;
  readonly cores: number;
  readonly rounds: number;
  readonly seconds: number;
  /** The length of the warm-up, with its unit. */
  readonly warmup: string;
  /** The first turn of each new cluster, under one client and before the warm-up. */
  readonly firstTurns: Record<string, Figures>;
  readonly turns: Turn[];
  /** The turns that have failed, with the reasons. */
  readonly failures: string[];
}

/** Headings, and rows of cells. */
export type Table = readonly [readonly string[], readonly (readonly string[])[]];

type Figure = keyof Figures;

interface Comparison {
  readonly load: Load;
  readonly figure: Figure;
}

const FIGURE_TITLES: Partial<Record<Figure, string>> = {
  p50: "latency",
  throughput: "throughput",
};

/** The medians of all figures, with a row for each load and system. */
export function detailsTable({ turns }: PeersRecord): Table {
  const figures = ["p50", "throughput", "cpuMillis", "busiestMicros", "clientCpuMillis", "slots"] as const;
  const rows = LOADS.flatMap((load) =>
    systemsIn(turns).flatMap((system) => {
      const own = turnsOf(turns, load, system);
      const cells = figures.map((figure) => numberText(medianOf(own, figure)));
      return own.length === 0 ? [] : [[load.name, system, ...cells]];
    }),
  );
  return [
    [
      "load",
      "system",
      "p50 ms",
      "commands/s",
      "servers' CPU ms",
      "busiest thread µs",
      "clients' CPU ms",
      "slots",
    ],
    rows,
  ];
}

/** Throughput and median latency, with the systems side by side. */
export function speedTable({ turns, firstTurns }: PeersRecord): Table {
  const systems = [...arrangementsIn(turns), "etcd"];
  const rows = LOADS.map((load) => [
    load.title,
    ...systems.map((system) => {
      const own = turnsOf(turns, load, system);
      return own.length === 0
        ? ""
        : speedText({ throughput: medianOf(own, "throughput"), p50: medianOf(own, "p50") });
    }),
  ]);
  const first = [
    `${LONE.title}, first turn after the start`,
    ...systems.map((system) => speedText(firstTurns[system])),
  ];
  return [["Load", ...systems], [first, ...rows].filter(hasFigures)];
}

function speedText(figures: Pick<Figures, "throughput" | "p50"> | undefined): string {
  return figures === undefined ? "" : `${numberText(figures.throughput)}/s, ${numberText(figures.p50)} ms`;
}

/** The busiest thread's time for a command, and the rate that follows from it. */
export function busiestTable({ turns }: PeersRecord): Table {
  const arrangements = arrangementsIn(turns);
  const rows = LOADS.map((load) => [
    load.title,
    ...arrangements.map((system) => busiestText(medianOf(turnsOf(turns, load, system), "busiestMicros"))),
  ]);
  return [["Busiest thread, and derived rate", ...arrangements], rows.filter(hasFigures)];
}

/** A thread's microseconds for a call, and the rate at which it would fill a core; empty for NaN. */
export function busiestText(micros: number): string {
  return micros > 0 ? `${numberText(micros)} µs, ${numberText(1_000_000 / micros)}/s` : "";
}

/** Each arrangement's medians over etcd's. */
export function ratiosTable({ turns }: PeersRecord): Table {
  const arrangements = arrangementsIn(turns);
  const rows = comparisons().map((comparison) => [
    `${comparison.load.title}: ${FIGURE_TITLES[comparison.figure]} over etcd's`,
    ...arrangements.map((arrangement) => compared(turns, comparison, arrangement)),
  ]);
  const slots = LOADS.filter(({ way }) => way === "local-get").map((load) => [
    `${load.title}: slots written`,
    ...arrangements.map((arrangement) => {
      const counts = turnsOf(turns, load, arrangement).map((turn) => turn.slots ?? Number.NaN);
      return counts.length === 0 ? "" : numberText(Math.max(...counts));
    }),
  ]);
  return [["Ratio", ...arrangements], [...rows, ...slots].filter(hasFigures)];
}

function comparisons(): Comparison[] {
  const mainFigure = (load: Load): Figure => (load.clients === 1 ? "p50" : "throughput");
  return LOADS.filter(({ bundle }) => bundle === 1).map((load) => ({ load, figure: mainFigure(load) }));
}

function compared(turns: readonly Turn[], { load, figure }: Comparison, arrangement: string): string {
  const of = (system: string): number[] => turnsOf(turns, load, system).flatMap((turn) => turn[figure] ?? []);
  return ratioText(of(arrangement), of("etcd"));
}

function systemsIn(turns: readonly Turn[]): string[] {
  return [...new Set(turns.map(({ system }) => system))];
}

function arrangementsIn(turns: readonly Turn[]): string[] {
  return Object.keys(ARRANGEMENTS).filter((name) => systemsIn(turns).includes(name));
}

function turnsOf(turns: readonly Turn[], { name }: Load, system: string): Turn[] {
  return turns.filter((turn) => turn.load === name && turn.system === system);
}

function medianOf(turns: readonly Turn[], figure: Figure): number {
  return median(turns.flatMap((turn) => turn[figure] ?? []));
}

function hasFigures([, ...cells]: readonly string[]): boolean {
  return cells.some((cell) => cell !== "");
}
