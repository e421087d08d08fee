import { PAPER_PROTOCOLS, type ShownProtocol, shownAs } from "../experiments/protocols.ts";
import type { RunResult } from "../run/run-result.ts";
import type { Line, Point } from "../statistics/line.ts";
import { type Channels, drawing, lineMarks, type Panel, type Series } from "./canvas.ts";
import { type Drawing, significant } from "./report.ts";

const KILO = 1_000;
const PERCENT = 100;

const RESOURCES: Readonly<Record<Exclude<RunResult["bottleneck"]["resource"], "latency">, string>> = {
  processors: "the processors",
  loop: "the event loop",
  workers: "the worker threads",
  lane: "the signer",
  egress: "what the interface sends",
  ingress: "what the interface receives",
  link: "the link to one other replica",
};

/** What runs along the bottom of a figure. */
export interface Axis {
  readonly of: "batch" | "replicas";
  readonly label: string;
}

/** Requests of some protocols take a hundred times as long as those of others. */
const LATENCY: Panel["y"] = {
  label: "latency (ms)",
  type: "log",
  tickFormat: (value: number) => String(value),
};

/** Throughput and latency against what the figure varies, a line per protocol. */
export function peaksDrawing(lines: readonly Line[], axis: Axis, caption: string): Drawing {
  const values = [...new Set(lines.map((line) => line[axis.of]))].sort((a, b) => a - b);
  // Sizes of batches double from one to the next.
  const type = axis.of === "batch" ? "log" : "linear";
  const x: Panel["x"] = {
    label: axis.label,
    type,
    ticks: values,
    tickFormat: (value: number) => String(value),
  };
  const panel = (title: string, y: Panel["y"], column: string, run: string): Panel => ({
    title,
    x,
    y,
    marks: byProtocol(lines).flatMap(([shown, own]) =>
      lineMarks(own.map(peakRow).sort(byColumn(axis.of)), seriesOf(shown), {
        x: axis.of,
        y: column,
        title: run,
      }),
    ),
  });
  const panels = [
    panel("Throughput", { label: "throughput (ktx/s)", zero: true }, "throughput", "atPeak"),
    panel("Latency", LATENCY, "latency", "atKnee"),
  ];
  return { file: "peaks.svg", caption, svg: drawing(panels, legendOf(lines)) };
}

/** Latency against throughput as the load rises: a panel for each setting of the figure. */
export function loadsDrawing(lines: readonly Line[], axis: Axis): Drawing {
  const settings = [...new Set(lines.map((line) => line[axis.of]))].sort((a, b) => a - b);
  const panels = settings.map((setting): Panel => {
    const here = lines.filter((line) => line[axis.of] === setting);
    const channels: Channels = { x: "throughput", y: "latency", title: "title" };
    return {
      title: `${axis.of === "batch" ? "batch" : "N"} = ${setting}`,
      x: { label: "throughput (ktx/s)", zero: true, nice: true },
      y: LATENCY,
      marks: byProtocol(here).flatMap(([shown, own]) =>
        own.flatMap((line) => lineMarks(line.points.map(loadRow), seriesOf(shown), channels)),
      ),
    };
  });
  const caption = "Latency against throughput, by load";
  return { file: "loads.svg", caption, svg: drawing(panels, legendOf(lines)) };
}

type Row = Record<string, number | string>;

function peakRow({ batch, replicas, peak, knee, kneeLatency }: Line): Row {
  const [atPeak, atKnee] = [titleOf(peak), titleOf(knee)];
  return { batch, replicas, throughput: peak.throughput / KILO, latency: kneeLatency.mean, atPeak, atKnee };
}

function loadRow(point: Point): Row {
  return { throughput: point.throughput / KILO, latency: point.latencyMs, title: titleOf(point) };
}

/** A run, and what limits it. */
function titleOf({ throughput, outcome: { scenario, latencyMs, bottleneck } }: Point): string {
  const { protocol, replicas, batch } = scenario;
  const { role, resource, busy } = bottleneck;
  return [
    `${shownAs(protocol).label}, ${replicas} replicas, ${batch} commands per batch`,
    `${significant(throughput / KILO)} ktx/s, mean latency ${significant(latencyMs.mean)} ms`,
    resource === "latency"
      ? "Limited by the time that messages take"
      : `Limited by ${RESOURCES[resource]} of the ${role}: ${Math.round(busy * PERCENT)} % busy`,
  ].join("\n");
}

function byColumn(column: string): (a: Row, b: Row) => number {
  return (a, b) => Number(a[column]) - Number(b[column]);
}

/** Protocols that there are lines of, in the paper's order, those that it does not have at the end. */
export function byProtocol<L extends { readonly protocol: string }>(
  lines: readonly L[],
): [ShownProtocol, L[]][] {
  const names = [
    ...new Set([...PAPER_PROTOCOLS.map(({ name }) => name), ...lines.map(({ protocol }) => protocol)]),
  ];
  return names
    .map((name): [ShownProtocol, L[]] => [shownAs(name), lines.filter(({ protocol }) => protocol === name)])
    .filter(([, own]) => own.length > 0);
}

/** A protocol and its DQBFT composition share colour and symbol. The first is dashed, the second has filled symbols. */
export function seriesOf({ label, colour, symbol, family }: ShownProtocol): Series {
  return {
    label,
    colour,
    symbol,
    filled: family === "dqbft",
    ...(family === "single-primary" && { dashes: "4 3" }),
  };
}

/** The protocols that there are lines of. */
export function legendOf(lines: readonly { readonly protocol: string }[]): Series[] {
  return byProtocol(lines).map(([shown]) => seriesOf(shown));
}
