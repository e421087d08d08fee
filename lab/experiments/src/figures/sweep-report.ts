import { shownAs } from "../experiments/protocols.ts";
import type { RoleUse, RunResult } from "../run/run-result.ts";
import { COMPARED_FRACTION, latencyOf, latencyRatio } from "../statistics/equal-throughput.ts";
import type { Line } from "../statistics/line.ts";
import type { Spread } from "../statistics/numbers.ts";
import { drawing, lineMarks, type Panel } from "./canvas.ts";
import { latencyAxis } from "./latency-axis.ts";
import { type Drawing, type Report, significant, type Table } from "./report.ts";
import {
  type Axis,
  axisOf,
  byProtocol,
  legendOf,
  loadsDrawing,
  peaksDrawing,
  seriesOf,
} from "./sweep-figure.ts";

const KILO = 1_000;
const PERCENT = 100;

/**
 * Commands per second at which all protocols are compared. One primary reaches the first, and the second in
 * small clusters.
 */
const LEVELS: readonly number[] = [10_000, 50_000, 150_000];

const EQUAL_THROUGHPUT_NOTE =
  "A protocol has no point where it does not reach the throughput, or where no load was low enough.";

/** What a sweep is called and what it varies. */
export interface SweepTitle {
  readonly title: string;
  readonly axis: Axis;
  /** The workload of the drawn lines, in bytes per command; others are in the tables only. */
  readonly payloadBytes: number;
}

/** Figures 7, 8 and 9. */
export function sweepReport(
  lines: readonly Line[],
  { title, axis, payloadBytes }: SweepTitle,
  stamp: string,
): Omit<Report, "notes"> {
  const drawn = lines.filter((line) => line.payloadBytes === payloadBytes);
  const ordered = byProtocol(lines).flatMap(([, own]) => own.sort(bySetting));
  return {
    title,
    drawings:
      drawn.length === 0
        ? []
        : [
            peaksDrawing(drawn, axis, stamp),
            ...equalThroughputDrawings(drawn, axis, stamp),
            loadsDrawing(drawn, axis, stamp),
          ],
    tables: [peaks(ordered), atEqualThroughput(ordered), limits(ordered), loads(ordered)],
  };
}

function bySetting(a: Line, b: Line): number {
  return a.replicas - b.replicas || a.payloadBytes - b.payloadBytes || a.batch - b.batch;
}

const SETTING_HEADINGS = ["protocol", "N", "batch", "bytes"] as const;

function setting({ protocol, replicas, batch, payloadBytes }: Line): (string | number)[] {
  return [shownAs(protocol).label, replicas, batch, payloadBytes];
}

function peaks(lines: readonly Line[]): Table {
  return {
    title: "Peak throughput, and latency at the knee",
    note: "A peak is a lower bound unless a higher load gave less (bracketed), or a much higher load gave no more (plateau).",
    headings: [
      ...SETTING_HEADINGS,
      "peak ktx/s",
      "peak is",
      "at load",
      "knee ktx/s",
      "at load",
      "knee latency ms",
      "p50",
      "p99",
      "seeds",
      "errors",
    ],
    rows: lines.map((line) => [
      ...setting(line),
      significant(line.peak.throughput / KILO),
      line.search === "open" ? "lower bound" : line.search,
      line.peak.load,
      spread(line.kneeThroughput, KILO),
      line.knee.load,
      spread(line.kneeLatency, 1),
      significant(line.knee.outcome.latencyMs.p50),
      significant(line.knee.outcome.latencyMs.p99),
      line.kneeLatency.count,
      line.points.reduce((sum, { outcome }) => sum + outcome.errors, 0),
    ]),
  };
}

function atEqualThroughput(lines: readonly Line[]): Table {
  const cell = (value: number | undefined): string | number =>
    value === undefined ? "–" : significant(value);
  const destinyFor = (line: Line): Line | undefined =>
    lines.find((each) => each.protocol === "destiny" && each !== line && bySetting(each, line) === 0);
  return {
    title: "Latency at equal throughput",
    note:
      "Mean latency in ms, between the two nearest loads. A dash: the protocol does not reach the throughput, or no load was low enough. " +
      `The last column compares at ${percent(COMPARED_FRACTION)} % of the lower of the two peaks, as the claims do.`,
    headings: [...SETTING_HEADINGS, ...LEVELS.map((level) => `at ${level / KILO} ktx/s`), "Destiny's / this"],
    rows: lines.map((line) => {
      const destiny = destinyFor(line);
      const latencies = LEVELS.map((level) => cell(latencyOf(line, level)));
      return [...setting(line), ...latencies, cell(destiny && latencyRatio(destiny, line))];
    }),
  };
}

function spread({ mean, deviation, count }: Spread, unit: number): string | number {
  const value = significant(mean / unit);
  return count === 1 ? `${value}` : `${value} ± ${significant(deviation / unit, 2)}`;
}

/** Which resource of which role is busiest at the peak, and what each role uses. */
function limits(lines: readonly Line[]): Table {
  return {
    title: "What limits the peak",
    headings: [
      ...SETTING_HEADINGS,
      "limited by",
      "busy %",
      "role",
      "replicas",
      "out Gbit/s",
      "in Gbit/s",
      "CPU %",
      "loop %",
      "workers %",
      "lane %",
      "wait loop ms",
      "wait workers ms",
      "wait out ms",
    ],
    rows: lines.flatMap((line) => {
      const { outcome } = line.peak;
      return outcome.roles.map((role) => [...setting(line), ...limit(outcome), ...use(role)]);
    }),
  };
}

function limit({ bottleneck: { role, resource, busy } }: RunResult): (string | number)[] {
  return [`${role}'s ${resource}`, percent(busy)];
}

function use({ role, replicas, egress, ingress, busy, waitMs }: RoleUse): (string | number)[] {
  return [
    role,
    replicas,
    significant(egress),
    significant(ingress),
    percent(busy.processors),
    percent(busy.loop),
    percent(busy.workers),
    percent(busy.lane),
    significant(waitMs.loop),
    significant(waitMs.workers),
    significant(waitMs.egress),
  ];
}

function percent(share: number): number {
  return Math.round(share * PERCENT);
}

function loads(lines: readonly Line[]): Table {
  return {
    title: "Every load",
    headings: [
      ...SETTING_HEADINGS,
      "requests under way per region",
      "ktx/s",
      "mean ms",
      "p50",
      "p90",
      "p99",
      "max",
      "",
    ],
    rows: lines.flatMap((line) =>
      line.points.map(({ load, throughput, settled, outcome: { latencyMs } }) => [
        ...setting(line),
        load,
        significant(throughput / KILO),
        ...[latencyMs.mean, latencyMs.p50, latencyMs.p90, latencyMs.p99, latencyMs.max].map((value) =>
          significant(value),
        ),
        settled ? "" : "not settled",
      ]),
    ),
  };
}

/**
 * Latency against what the figure varies, a panel for each throughput. No drawing if no sweep shows any of
 * them.
 */
function equalThroughputDrawings(lines: readonly Line[], axis: Axis, stamp: string): Drawing[] {
  const ordered = [...lines].sort((a, b) => a[axis.of] - b[axis.of]);
  const rows = LEVELS.flatMap((level) =>
    ordered.flatMap((line) => {
      const { protocol } = line;
      const latency = latencyOf(line, level);
      if (latency === undefined) return [];
      const title = `${shownAs(protocol).label}: ${significant(latency)} ms at ${level / KILO} ktx/s`;
      return { protocol, level, setting: line[axis.of], latency, title };
    }),
  );
  const { shown, y, notes } = latencyAxis(rows, ({ latency }) => [latency]);
  const panels = LEVELS.filter((level) => shown.some((row) => row.level === level)).map(
    (level): Panel => ({
      title: `Latency at ${level / KILO} ktx/s`,
      x: axisOf(lines, axis),
      y,
      marks: byProtocol(shown.filter((row) => row.level === level)).flatMap(([protocol, own]) =>
        lineMarks(own, seriesOf(protocol), { x: "setting", y: "latency", title: "title" }),
      ),
    }),
  );
  if (panels.length === 0) return [];
  const svg = drawing(panels, legendOf(shown), { stamp, notes: [EQUAL_THROUGHPUT_NOTE, ...notes] });
  return [{ file: "equal-throughput.svg", caption: "Latency at equal throughput", svg }];
}
