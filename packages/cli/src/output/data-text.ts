import {
  type AttachmentRow,
  type CallRow,
  DATA_LIMITS,
  type DataQuestion,
  type DataReport,
  type EntryRow,
  emptyText,
  type FunctionRow,
  type Invoked,
} from "@destiny/node/data/data-report";
import {
  FUNCTION_COLUMNS,
  LIVE_COLUMNS,
  lateText,
  personalText,
  shareText,
  usageText,
  watchersText,
} from "@destiny/node/data/usage-text";
import { formatFailure } from "./failure-text.ts";
import { formatTable } from "./print.ts";
import { printable } from "./user-text.ts";

type Listed = Exclude<DataReport, { view: "error" }>;

const CELL_LENGTH_MAX = 120;
const CALLER_DIGITS = 16;

/** A replica's answer for a terminal. Users' text can neither control the terminal nor begin a row. */
export function formatData(report: Listed, question: DataQuestion): string {
  const { replica, slot, form, counts, note, next } = report;
  const { calls, failed, scheduled, events } = counts;
  const activity = `; calls: ${calls} (${failed} failed), scheduled: ${scheduled}, events: ${events}`;
  const heading = `replica ${replica} at slot ${slot}${form === "store" ? "" : activity}`;
  return [
    heading,
    ...overviewOf(report),
    listOf(report, question),
    note,
    next && `For the next page, add --after ${next}`,
  ]
    .filter(Boolean)
    .join("\n\n");
}

function listOf(report: Listed, question: DataQuestion): string {
  if (report.view === "state" && report.form === "collections" && !question.path?.length) {
    const rows = report.collections.map(({ name, size, indexes }) => [name, size, indexes.join(", ")]);
    return `${table(["collection", "entries", "indexes"], rows)}\n\nFor the entries, add: state COLLECTION`;
  }
  if (report.rows.length === 0) return emptyText(question);
  if (report.view === "state") return entriesOf(report.rows, question);
  if (report.view === "calls") return report.rows.map(callOf).join("\n");
  if (report.view === "functions")
    return [functionsOf(report.rows), liveQueriesOf(report.rows, report.replica)]
      .filter(Boolean)
      .join("\n\n");
  if (report.view === "attachments") return attachmentsOf(report.rows);
  if (report.view === "failures") return report.rows.map(formatFailure).join("\n");
  if (report.view === "scheduled") {
    const rows = report.rows.map((row) => [row.id, timeOf(row), row.name, callerOf(row), json(row.argument)]);
    return table(["id", "due", "command", "caller", "argument"], rows);
  }
  const rows = report.rows.map(({ number, type, readers, data }) => [
    number,
    type,
    readers ? json(readers) : "all",
    json(data),
  ]);
  return table(["number", "type", "readers", "data"], rows);
}

/** Each line is whole JSON, so that it can be the argument of a call. */
function attachmentsOf(rows: readonly AttachmentRow[]): string {
  return [
    "No entry refers to these attachments, and no scheduled or failed command:",
    rows.map((row) => printable(json(row))).join("\n"),
    "To erase one, pass its line to a command that takes attachment({ taken: true }) and calls erase.",
  ].join("\n\n");
}

function overviewOf(report: Listed): string[] {
  if (report.view !== "calls" || !report.functions?.length) return [];
  const mayBeCut = report.functions.length === DATA_LIMITS.functions;
  return [functionsOf(report.functions), mayBeCut ? "For all functions: destiny data functions" : ""];
}

function functionsOf(rows: readonly FunctionRow[]): string {
  const columns = FUNCTION_COLUMNS.map(([heading, cellOf]) => ({ heading: heading.toLowerCase(), cellOf }));
  return table(
    ["function", ...columns.map(({ heading }) => heading), "most work"],
    rows.map((row) => [
      row.name,
      ...columns.map(({ heading, cellOf }) => cellOf(row).padStart(heading.length)),
      shareText(row.workShareMax) + (row.isNearLimit ? " (near the limit)" : ""),
    ]),
  );
}

function liveQueriesOf(functions: readonly FunctionRow[], replica: number): string {
  const rows = functions
    .flatMap(({ live }) => live ?? [])
    .map((live) => [
      live.name,
      ...LIVE_COLUMNS.map(([heading, cellOf]) => cellOf(live).padStart(heading.length)),
      personalText(live),
    ]);
  const headings = ["live query", ...LIVE_COLUMNS.map(([heading]) => heading.toLowerCase()), "personal by"];
  return rows.length === 0 ? "" : `${table(headings, rows)}\n\n${watchersText(replica)}`;
}

function entriesOf(rows: readonly EntryRow[], { path, index }: DataQuestion): string {
  const [first] = rows;
  if (rows.length === 1 && first !== undefined && first.size === undefined && first.key === path?.at(-1))
    return `${printable(first.key)}\n${indented(first.error ?? JSON.stringify(first.value, undefined, 2), "  ")}`;
  const cells = rows.map(({ key, indexKey, value, error }) => [
    ...(index === undefined ? [] : [json(indexKey)]),
    key,
    error ?? json(value),
  ]);
  return table([...(index === undefined ? [] : [printable(index)]), "key", "value"], cells);
}

function callOf(row: CallRow): string {
  const { kind, name, argument, result, refusal, error, stack, output } = row;
  const details = {
    time: lateText(row),
    argument: cell(json(argument)),
    printed: output,
    result: cell(json(result)),
    refusal: cell(json(refusal)),
    error: stack ?? error,
    used: row.usage && usageText(row.usage),
    id: row.id,
  };
  const lines = Object.entries(details).flatMap(([label, text]) =>
    text ? indented(text, `  ${label.padEnd(10)}`) : [],
  );
  return [`${timeOf(row)}  ${kind} ${cell(name)} by ${cell(callerOf(row))}`, ...lines].join("\n");
}

function timeOf({ at }: Invoked): string {
  return at === null ? "(replayed)" : new Date(at).toISOString();
}

function callerOf({ caller, callerName, user }: Invoked): string {
  const key = user === undefined ? caller.slice(0, CALLER_DIGITS) : `user ${user}`;
  return callerName === undefined ? key : `${callerName} (${key})`;
}

function table(headings: readonly string[], rows: readonly (readonly (string | number)[])[]): string {
  return formatTable(
    headings,
    rows.map((row) => row.map((each) => (typeof each === "string" ? cell(each) : each))),
  );
}

function json(value: unknown): string {
  return JSON.stringify(value) ?? "";
}

function cell(text: string): string {
  return printable(text.length > CELL_LENGTH_MAX ? `${text.slice(0, CELL_LENGTH_MAX)}…` : text);
}

function indented(text: string, label: string): string {
  return (
    label +
    text
      .split("\n")
      .map(printable)
      .join(`\n${" ".repeat(label.length)}`)
  );
}
