import { shownAs } from "../experiments/protocols.ts";
import { type Origin, originText, warningsOf } from "../figures/origin.ts";
import { listed, markdownTable, significant, type Table } from "../figures/report.ts";
import type { HeadlineResult, HeadlineVerdict, Sized } from "./headline-verdict.ts";
import { rangeText } from "./page.ts";

/** How the table of headline results is read. */
export const READING: string =
  "The range is the least and the most over variants of the modelled machine, with prices at the ends of what their sources allow. " +
  "It is run at the first size alone, and does not cover what the model leaves out. A result holds if the whole range and every size " +
  "meet the bound, and does not hold if none of them does. Otherwise it is undecided. A verdict is provisional while a run is missing " +
  "or a peak is only a lower bound.";

/** The paper's main results beside ours. */
export function headlineTable(results: readonly HeadlineResult[]): Table {
  return {
    title: "Headline results, simulated",
    headings: ["the paper says", "N", "paper", "simulated", "range", "bound", "verdict"],
    rows: results.flatMap((result) =>
      result.sizes.map((size, index) => [
        index === 0 ? result.statement : "",
        size.replicas,
        size.paper === null ? "no number" : times(size.paper),
        valueText(size),
        index === 0 ? rangeOf(result) : "",
        rangeText(size.accept),
        index === 0 ? verdictText(result) : "",
      ]),
    ),
  };
}

/** One row for each main result, for the README. */
export function shortTable(results: readonly HeadlineResult[]): Omit<Table, "title"> {
  return {
    headings: ["claim", "paper", "here (replicas)", "verdict"],
    rows: results.map((result) => [
      result.statement,
      [...new Set(result.sizes.map(({ paper }) => (paper === null ? "no number" : times(paper))))].join(", "),
      result.sizes
        .map(
          ({ value, replicas }) =>
            `${value === null ? "not measured" : `${value.toFixed(2)}×`} (${replicas})`,
        )
        .join(", "),
      verdictText(result),
    ]),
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

/** A statement with the simulated ratio, because a result can meet its bound and still be short of the paper's number. */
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
