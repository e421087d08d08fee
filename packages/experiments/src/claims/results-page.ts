import { shownAs } from "../experiments/protocols.ts";
import { loadOf, loadPointOf } from "../experiments/scenarios.ts";
import { type Origin, originOf, originText, warningsOf } from "../figures/origin.ts";
import { listed, markdownTable, type Report, significant, type Table } from "../figures/report.ts";
import type { PointRecord } from "../records/record.ts";
import type { HeadlineResult, HeadlineVerdict, Sized } from "./headline-verdict.ts";
import { rangeText } from "./page.ts";
import { SHIPPED_TIMERS } from "./shipped-timers.ts";

/** How the table of headline results is read. */
export const READING: string =
  'Only the column "shipped timers" has the timers of a new cluster; the others have the longer timers of the evaluation. ' +
  "The range is the least and the most over variants of the modelled machine, with prices at the ends of what their sources allow. " +
  "It is run at the first size alone, and does not cover what the model leaves out. A result holds if the whole range and every size " +
  "meet the bound with both sets of timers, and does not hold if none of them does. Otherwise it is undecided. A verdict is provisional while a run is missing " +
  "or a peak is only a lower bound.";

/** The paper's main results beside ours. */
export function headlineTable(results: readonly HeadlineResult[]): Table {
  return {
    title: "Headline results, simulated",
    headings: ["the paper says", "N", "paper", "simulated", "range", "shipped timers", "bound", "verdict"],
    rows: results.flatMap((result) =>
      result.sizes.map((size, index) => [
        index === 0 ? result.statement : "",
        size.replicas,
        size.paper === null ? "no number" : times(size.paper),
        valueText(size),
        index === 0 ? rangeOf(result) : "",
        valueText({ ...size, value: size.shipped, rival: null }),
        rangeText(size.accept),
        index === 0 ? verdictText(result) : "",
      ]),
    ),
  };
}

/** One row for each main result. */
function shortTable(results: readonly HeadlineResult[]): Omit<Table, "title"> {
  return {
    headings: ["claim", "paper", "shipped timers (replicas)", "longer timers", "verdict"],
    rows: results.map((result) => [
      result.statement,
      [...new Set(result.sizes.map(({ paper }) => (paper === null ? "no number" : times(paper))))].join(", "),
      ratiosText(result, "shipped"),
      ratiosText(result, "value"),
      verdictText(result),
    ]),
  };
}

function ratiosText({ sizes }: HeadlineResult, which: "value" | "shipped"): string {
  return sizes
    .map(
      ({ [which]: ratio, replicas }) =>
        `${ratio === null ? "not measured" : `${ratio.toFixed(2)}×`} (${replicas})`,
    )
    .join(", ");
}

/** The main results, and the runs with the timers of a new cluster. */
export function shippedReport(results: readonly HeadlineResult[], records: readonly PointRecord[]): Report {
  const rows = records.map(({ outcome }) => {
    const { protocol, replicas, events } = outcome.scenario;
    const happened = events.filter((event) => event.type !== "lag" || event.replicas.length > 0);
    return [
      shownAs(protocol).label,
      replicas,
      loadOf(outcome.scenario),
      happened.map(({ type }) => type).join(", "),
      Math.round(events.length > 0 ? outcome.throughput : loadPointOf(outcome).throughput),
      Math.round(outcome.latencyMs.mean),
      outcome.errors,
    ];
  });
  const headings = ["protocol", "N", "requests per region", "events", "commands/s", "mean ms", "errors"];
  return {
    title: "The headline results with the shipped timers",
    notes: [`${originText(originOf(records, []))} Written by \`destiny experiment ${SHIPPED_TIMERS}\`.`],
    drawings: [],
    tables: [
      { title: "Ratios", ...shortTable(results) },
      { title: "Runs", headings, rows },
    ],
  };
}

/** What is divided by what, and what the verdict lacks. */
export function detailText({ ratio, caveats }: HeadlineResult): string {
  return [`Ratio: ${ratio.of}, divided by ${ratio.to}`, ...caveats]
    .map((part) => `${part.charAt(0).toUpperCase()}${part.slice(1)}.`)
    .join(" ");
}

/** Two sentences: the results that hold, and all others. */
export function summaryOf(results: readonly HeadlineResult[]): string {
  const those = (verdict: HeadlineVerdict, word: string): string[] =>
    results.filter((each) => each.verdict === verdict).map((each) => `${word} ${clauseOf(each)}`);
  const holding = those("holds", "that");
  const failing = those("does not hold", "that");
  const undecided = those("undecided", "whether");
  const unmeasured = results.filter(({ verdict }) => verdict === "not measured").length;
  const isProvisional = results.some(
    ({ verdict, caveats }) => verdict !== "not measured" && caveats.length > 0,
  );
  const confirmed =
    holding.length === 0 ? "none of the paper's headline results" : `the paper's finding ${listed(holding)}`;
  const others = [
    failing.length === 0 ? "contradicts none" : `does not confirm ${failing.join(", nor ")}`,
    undecided.length > 0 && `leaves undecided ${listed(undecided)}`,
    unmeasured > 0 && `has not yet measured ${unmeasured} of the ${results.length} headline results`,
  ];
  const first = `The simulation ${isProvisional ? "provisionally " : ""}confirms ${confirmed}.`;
  return `${first} It ${others.filter(Boolean).join("; it ")}.`;
}

/**
 * A statement with the simulated ratio, because a result can meet its bound and still be short of the paper's
 * number.
 */
function clauseOf({ statement, ratio, sizes, range }: HeadlineResult): string {
  const values = [...sizes.flatMap(({ value }) => value ?? []), ...(range ?? [])];
  const [low, high] = [Math.min(...values).toFixed(2), Math.max(...values).toFixed(2)];
  return `${statement} (${low === high ? low : `${low} to ${high}`}× ${ratio.short})`;
}

/** The page of results in Markdown, for the manual's folder `experiments`. */
export function resultsPage(results: readonly HeadlineResult[], origin: Origin): string {
  const parts = [
    "# Results: the paper beside the simulation",
    `${originText(origin)} Written by \`npm run results\`; not edited by hand.`,
    ...warningsOf(origin).map((warning) => `> **${warning}**`),
    markdownTable(headlineTable(results)),
    READING,
    "## What each ratio is",
    results.map((result) => `* **${result.statement}.** ${detailText(result)}`).join("\n"),
    ...variantsSection(results),
    "[Method and figures](README.md) · [every claim](claims.md) · [the machine's prices](evaluation.md) · [the model against real clusters](model-error.md)",
  ];
  return `${parts.join("\n\n")}\n`;
}

function variantsSection(results: readonly HeadlineResult[]): string[] {
  const names = [...new Set(results.flatMap(({ variants }) => Object.keys(variants)))];
  if (names.length === 0) return [];
  const rows = results.map(({ statement, variants }) => [
    statement,
    ...names.map((name) => (variants[name] === undefined ? "–" : times(variants[name]))),
  ]);
  return ["## The ratios on each variant", markdownTable({ headings: ["the paper says", ...names], rows })];
}

function verdictText({ verdict, caveats }: HeadlineResult): string {
  return verdict === "not measured" || caveats.length === 0 ? verdict : `${verdict} (provisional)`;
}

function valueText({ value, rival }: Sized): string {
  if (value === null) return "not measured";
  return rival === null ? times(value) : `${times(value)} ${shownAs(rival).label}`;
}

function rangeOf({ range }: HeadlineResult): string {
  return range === null ? "not run" : `${significant(range[0])} to ${significant(range[1])}`;
}

function times(value: number): string {
  return `${significant(value)}×`;
}
