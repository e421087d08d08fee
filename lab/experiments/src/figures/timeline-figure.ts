import * as Plot from "@observablehq/plot";
import { shownAs } from "../experiments/protocols.ts";
import { loadOf } from "../experiments/scenarios.ts";
import type { RunResult } from "../run/run-result.ts";
import { medianOf } from "../statistics/numbers.ts";
import { isKillAlone, type Outages, outagesOf } from "../statistics/outages.ts";
import { reactionOf, type Timeline, timelinesOf } from "../statistics/timeline.ts";
import { drawing, type Panel } from "./canvas.ts";
import { type Report, significant, type Table } from "./report.ts";
import { byProtocol, legendOf, seriesOf } from "./sweep-figure.ts";

const KILO = 1_000;

const NOTES = [
  "(a) The load is doubled in all regions but one. (b) One replica is killed. Times are as simulated; the paper has (a) at 50 s and (b) at 140 s.",
  "A line shows one kill at one moment. A line without a dip at (b) does not show that the protocol is immune: compare the kills at many moments.",
];

const MILLIS_PER_SECOND = 1_000;

/** Figure 10, in the seconds of the runs. */
export function timelineReport(outcomes: readonly RunResult[], stamp: string): Omit<Report, "notes"> {
  const timelines = timelinesOf(outcomes);
  const outages = outagesOf(outcomes.filter(isKillAlone));
  const ordered = byProtocol(timelines).flatMap(([, own]) => own);
  const sizes = [...new Set(timelines.map(({ replicas }) => replicas))].sort((a, b) => b - a);
  const caption =
    "Throughput over time: (a) the load is doubled in nine of ten regions, (b) a replica is killed";
  const panels = [
    ...sizes.map((size) =>
      panelOf(
        ordered.filter(({ replicas }) => replicas === size),
        size,
      ),
    ),
    ...outagePanels(outages),
  ];
  const draw = (): string => drawing(panels, legendOf(timelines), { stamp, notes: NOTES });
  return {
    title: "Figure 10: load that doubles but in one region, and a replica that dies",
    drawings: panels.length === 0 ? [] : [{ file: "timeline.svg", caption, svg: draw() }],
    tables: [reactionTable(outcomes), ...(outages.length === 0 ? [] : [outageTable(outages)])],
  };
}

function reactionTable(outcomes: readonly RunResult[]): Table {
  const runs = outcomes.flatMap((outcome) =>
    timelinesOf([outcome]).map((timeline) => ({ ...timeline, load: loadOf(outcome.scenario) })),
  );
  const kilo = (value: number): number => significant(value / KILO);
  return {
    title: "Before and after, ktx/s",
    headings: [
      "N",
      "protocol",
      "load at first",
      "before (a)",
      "lowest after (a)",
      "settled",
      "settled / before",
      "lowest after (b)",
      "at the end",
    ],
    rows: byProtocol(runs)
      .flatMap(([, own]) => own)
      .sort((a, b) => b.replicas - a.replicas)
      .map((timeline) => {
        const { before, dip, after, stopped, atEnd } = reactionOf(timeline);
        return [
          ...[
            timeline.replicas,
            shownAs(timeline.protocol).label,
            timeline.load,
            kilo(before),
            kilo(dip),
            kilo(after),
          ],
          ...[significant(after / before), kilo(stopped), kilo(atEnd)],
        ];
      }),
  };
}

function panelOf(timelines: readonly Timeline[], size: number): Panel {
  const marks = byProtocol(timelines).flatMap(([shown, own]) => {
    const { colour: stroke, dashes } = seriesOf(shown);
    const rows = own.flatMap(({ throughput }) =>
      throughput.map((value, second) => ({ time: second + 0.5, throughput: value / KILO })),
    );
    return Plot.line(rows, {
      x: "time",
      y: "throughput",
      stroke,
      strokeWidth: 1.5,
      ...(dashes !== undefined && { strokeDasharray: dashes }),
    });
  });
  const [first] = timelines;
  const happenings =
    first === undefined
      ? []
      : [
          { time: first.raisedAt, name: "(a)" },
          { time: first.killedAt, name: "(b)" },
        ];
  return {
    title: `N = ${size}: one run for each protocol`,
    x: { label: "simulated time (s)" },
    y: { label: "throughput (ktx/s)", zero: true, insetTop: 14 },
    marks: [
      Plot.ruleX(happenings, { x: "time", stroke: "#666", strokeDasharray: "2 3" }),
      Plot.text(happenings, { x: "time", text: "name", frameAnchor: "top", dx: 10, dy: 4 }),
      ...marks,
    ],
  };
}

/** A panel for each size of cluster, with a dot for each kill. */
function outagePanels(outages: readonly Outages[]): Panel[] {
  const sizes = [...new Set(outages.map(({ replicas }) => replicas))].sort((a, b) => b - a);
  return sizes.map((size): Panel => {
    const here = byProtocol(outages.filter(({ replicas }) => replicas === size));
    const rows = here.flatMap(([{ label, colour }, own]) =>
      own.flatMap(({ pausesMs }) => pausesMs.map((ms) => ({ label, colour, pause: ms / MILLIS_PER_SECOND }))),
    );
    return {
      title: `N = ${size}: kills at many moments, a dot each`,
      x: { label: "longest time without an answer (s)", zero: true, nice: true, inset: 8 },
      y: { label: null, domain: here.map(([{ label }]) => label) },
      marginLeft: 110,
      marks: [Plot.dot(rows, { x: "pause", y: "label", fill: "colour", fillOpacity: 0.5, r: 4 })],
    };
  });
}

/** What kills at many moments cost. */
function outageTable(outages: readonly Outages[]): Table {
  return {
    title: "One replica killed, at many moments",
    headings: [
      "N",
      "protocol",
      "kills",
      "no answer for, ms: median",
      "longest",
      "each",
      "throughput lost, s: median",
      "most",
    ],
    rows: byProtocol(outages)
      .flatMap(([, own]) => own)
      .map(({ protocol, replicas, pausesMs, lostSeconds }) => [
        ...[replicas, shownAs(protocol).label, pausesMs.length],
        ...medianAndMost(pausesMs),
        pausesMs.map(Math.round).join(" "),
        ...medianAndMost(lostSeconds),
      ]),
  };
}

function medianAndMost(values: readonly number[]): number[] {
  return [medianOf(values), Math.max(...values)].map((value) => significant(value));
}
