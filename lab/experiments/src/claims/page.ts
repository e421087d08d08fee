import { shownAs } from "../experiments/protocols.ts";
import { type Origin, originText, warningsOf } from "../figures/origin.ts";
import { markdownTable, type Report, significant, type Table } from "../figures/report.ts";
import { type Range, readReasons } from "./claim.ts";
import type { ClaimResult, Measured } from "./verdict.ts";

const SHOWN_MAX = 3;
/** A run that is missing: its size and its protocol. */
const RUN = /^fig\d+ at N = (\d+).* of (\S+)$/;
/** Something else that is missing at a size. */
const OTHER = /^(.*) at N = (\d+)$/;
const NOT_FOUND = "No cause has been established.";

/** How many claims came to which verdict. */
export function talliesOf(verdicts: readonly ClaimResult[]): Record<ClaimResult["verdict"], number> {
  const count = (wanted: ClaimResult["verdict"]): number =>
    verdicts.filter(({ verdict }) => verdict === wanted).length;
  return { pass: count("pass"), fail: count("fail"), "not yet": count("not yet") };
}

/** The claims as a table for a terminal. */
export function claimsTable(verdicts: readonly ClaimResult[]): Table {
  return {
    title: "Claims",
    headings: ["id", "figure", "level", "measured", "expected", "accepted", "verdict", "what is missing"],
    rows: verdicts.map((verdict) => [
      verdict.id,
      verdict.figure,
      verdict.level,
      measuredText(verdict.measured),
      String(verdict.expected),
      rangeText(verdict.accept),
      verdictWords(verdict),
      missingText(verdict.missing),
    ]),
  };
}

/** Numbers of claims, as they are and with one cause switched. */
export function ablationsReport(verdicts: readonly ClaimResult[], origin: Origin): Report {
  const reasons = readReasons();
  const absent = verdicts
    .filter(({ id, ablated }) => reasons[id]?.ablations && ablated.length === 0)
    .map(({ id }) => id);
  return {
    title: "Ablations: claims with one cause switched",
    notes: [
      "Made by `destiny experiment ablations`, from the figures that are recorded beside this folder.",
      originText(origin),
      ...warningsOf(origin).map((warning) => `**${warning}**`),
      "A changed run keeps the load of the figure's run, so it may not use all the capacity that the change frees.",
      ...(absent.length === 0 ? [] : [`Not run: ${absent.join(", ")}.`]),
    ],
    drawings: [],
    tables: [ablationsTable(verdicts)],
  };
}

function ablationsTable(verdicts: readonly ClaimResult[]): Table {
  return {
    title: "Ablations",
    headings: ["id", "of", "change", "without it", "with it", "accepted", ""],
    rows: verdicts.flatMap(({ id, measured, ablated }) =>
      ablated.map(({ label, change, value, accept, within }) => [
        ...[id, label, change],
        significant(measured.find((each) => each.label === label)?.value ?? Number.NaN),
        ...[significant(value), rangeText(accept), within ? "in range" : "out of range"],
      ]),
    ),
  };
}

/** Why a claim fails, and what its ablations show. */
export function reasonText({ reason, ablated }: ClaimResult): string {
  const results = [...new Set(ablated.map(({ change }) => change))].map((change) => {
    const numbers = ablated
      .filter((each) => each.change === change)
      .map(
        ({ label, value, within }) =>
          `${significant(value)} (${label === "" ? "" : `${label}, `}${within ? "in" : "out of"} range)`,
      );
    return `If ${change}: ${numbers.join(", ")}.`;
  });
  return [reason ?? NOT_FOUND, ...results].join(" ");
}

/** Why claims fail, a line each. */
export function explanations(verdicts: readonly ClaimResult[]): string[] {
  return verdicts.filter(isOutside).map((each) => `${each.id} is out of range: ${reasonText(each)}`);
}

/** The claims as a page in Markdown. */
export function claimsPage(verdicts: readonly ClaimResult[], origin: Origin): string {
  const failing = verdicts.filter(isOutside);
  const parts = [
    "# The paper's claims",
    `${originText(origin)} Written by \`destiny claims --markdown\`; not edited by hand.`,
    ...warningsOf(origin).map((warning) => `> **${warning}**`),
    "[The headline results](results.md) judge seven of these claims by other bounds or runs. The claims differ in weight and " +
      "overlap, so their count says little. A claim passes if everything measured for it is within what is accepted. Where some of it " +
      "was not run, the verdict is about the rest, and says so. The modelled machine takes its bandwidth and the sizes of messages " +
      "from the paper, so the claims marked as inputs confirm nothing. No other constant comes from a claim.",
    markdownTable({
      headings: ["id", "figure", "claim", "measured", "expected", "accepted", "verdict"],
      rows: verdicts.map((verdict) => [
        verdict.id,
        verdict.figure,
        `${verdict.claim}${verdict.level === "should" ? " *(should)*" : ""}`,
        measuredText(verdict.measured),
        String(verdict.expected),
        rangeText(verdict.accept),
        verdictText(verdict),
      ]),
    }),
    "## What is out of range, and why",
    'A sentence with "If" is the result of an ablation: `destiny experiment ablations` repeats the runs with that change. It changes no verdict.',
    ...(failing.length === 0 ? ["Nothing."] : failing.map(explanation)),
    "## How the paper's words are read",
    ...readings(verdicts),
    "## Every number",
    markdownTable({
      headings: ["id", "metric", "of", "measured", "accepted", ""],
      rows: verdicts.flatMap(({ id, metric, measured }) =>
        measured.map(({ label, value, accept, within }) => [
          id,
          metric,
          label,
          significant(value),
          rangeText(accept),
          within ? "" : "out of range",
        ]),
      ),
    }),
  ];
  return `${parts.join("\n\n")}\n`;
}

/** The claims' notes, each once. */
function readings(verdicts: readonly ClaimResult[]): string[] {
  const notes = [...new Set(verdicts.map(({ note }) => note))].filter((note) => note !== "");
  const ids = (note: string): string[] => verdicts.filter((each) => each.note === note).map(({ id }) => id);
  return [
    markdownTable({ headings: ["id", "note"], rows: notes.map((note) => [ids(note).join(", "), note]) }),
  ];
}

function verdictWords({ verdict, input }: ClaimResult): string {
  return input && verdict === "pass" ? "pass (input of the model)" : verdict;
}

function verdictText(result: ClaimResult): string {
  const { verdict, missing } = result;
  const of = verdict === "not yet" ? verdict : `**${verdictWords(result)}**`;
  return missing.length === 0 ? of : `${of}; not run: ${missingText(missing)}`;
}

function explanation(result: ClaimResult): string {
  const { id, claim, measured } = result;
  const outside = measured.filter(({ within }) => !within);
  return `**${id}** (${claim}): ${measuredText(outside)}. ${reasonText(result)}`;
}

function isOutside({ measured }: ClaimResult): boolean {
  return measured.some(({ within }) => !within);
}

/** One number as it is; several as a range, with the names of those out of range. */
function measuredText(measured: readonly Measured[]): string {
  const values = measured.map(({ value }) => value);
  if (values.length === 0) return "–";
  const low = significant(Math.min(...values));
  const high = significant(Math.max(...values));
  const range = low === high ? `${low}` : `${low} to ${high}`;
  const outside = measured.filter(({ within, label }) => !within && label !== "");
  const names = outside.map(({ label, value }) => `${label}: ${significant(value)}`);
  return outside.length === 0 ? range : `${range} (${listText(names, "; ")})`;
}

/** Protocols, and those of the catalogue with the sizes at which they lack a run. */
function missingText(missing: readonly string[]): string {
  const sizes = new Map<string, Set<string>>();
  for (const what of missing) {
    const [name, size] = partsOf(what);
    sizes.set(name, (sizes.get(name) ?? new Set()).add(size));
  }
  const bySizes = new Map<string, string[]>();
  for (const [name, of] of sizes) {
    const key = [...of]
      .filter((size) => size !== "")
      .sort((a, b) => Number(a) - Number(b))
      .join(", ");
    bySizes.set(key, [...(bySizes.get(key) ?? []), name]);
  }
  return [...bySizes]
    .map(([key, names]) => `${names.join(", ")}${key === "" ? "" : ` at N = ${key}`}`)
    .join("; ");
}

/** What is missing, and at which size if at one. */
function partsOf(what: string): [string, string] {
  const [, size = "", protocol] = RUN.exec(what) ?? [];
  if (protocol !== undefined) return [shownAs(protocol).label, size];
  const [, name = what.replace("protocol ", ""), otherSize = ""] = OTHER.exec(what) ?? [];
  return [name, otherSize];
}

/** Bounds in words. */
export function rangeText([least, most]: Range): string {
  if (most === null) return least === null ? "any" : `≥ ${least}`;
  if (least === null) return `≤ ${most}`;
  return least === most ? `${least}` : `${least} to ${most}`;
}

function listText(items: readonly string[], separator = ", "): string {
  const more = items.length - SHOWN_MAX;
  return items.slice(0, SHOWN_MAX).join(separator) + (more > 0 ? `${separator}${more} more` : "");
}
