import { type Cost, excessOf, type Measured } from "./subject.ts";

/** A call that has really run under the default limits. */
export interface Call extends Measured {
  readonly id: string;
  readonly operation: string;
  readonly source: readonly string[];
  readonly size: number;
  readonly repetitions: number;
}

/** A call with a wrong price. */
export interface Finding extends Call {
  readonly kind: "too cheap" | "too dear";
}

/** What a search has done so far. */
export interface Progress {
  /** The number of operations that have had their turn, over all rounds. */
  turns: number;
  seconds: number;
  cases: number;
  skipped: number;
  measured: number;
  /** For each operation that has had a turn, whether any case has fitted. */
  readonly fitted: Record<string, boolean>;
  readonly findings: Finding[];
  /** The times after which everyday calls have reached the limit. */
  readonly everydayMillis: number[];
  readonly worst: Record<keyof Cost, Call[]>;
}

/** The progress of a new search. */
export function noProgress(): Progress {
  const counts = { turns: 0, seconds: 0, cases: 0, skipped: 0, measured: 0 };
  return { ...counts, fitted: {}, findings: [], everydayMillis: [], worst: { millis: [], megabytes: [] } };
}

/** Keeps a call if it is among the three worst by time or by memory. */
export function noteCall(progress: Progress, call: Call): void {
  progress.measured += 1;
  for (const key of ["millis", "megabytes"] as const) {
    const others = progress.worst[key].filter(({ id, size }) => id !== call.id || size !== call.size);
    progress.worst[key] = [...others, call].sort((a, b) => b[key] - a[key]).slice(0, 3);
  }
}

/** A call with its cost and its source text. */
export function describeCall(call: Call): string {
  const { operation, id, end, millis, megabytes, size, repetitions, source } = call;
  const price = call.steps === undefined ? "" : `, priced at ${excessOf(call).toFixed(1)} times that`;
  const cost = `${end} after ${millis.toFixed(millis < 10 ? 1 : 0)} ms and ${megabytes.toFixed(0)} MB`;
  return [
    operation,
    `${cost}${price}, with N = ${size} and n = ${repetitions} (--case ${id})`,
    ...source,
  ].join("\n    ");
}

/** Whether a finding makes the search fail. Other than everyday operations may be dear, because a price must cover the worst operand. */
export const isFault = ({ kind, operation }: Finding): boolean =>
  kind !== "too dear" || operation.startsWith("everyday ");

function describeTimes(millis: readonly number[]): string[] {
  const sorted = millis.toSorted((a, b) => a - b);
  const at = (part: number): string => `${sorted[Math.round(part * (sorted.length - 1))]?.toFixed(0)}`;
  if (sorted.length === 0) return [];
  return [
    `${sorted.length} everyday calls reached the limit after ${at(0)} to ${at(1)} ms; half of them within ${at(0.5)} ms, and nine tenths after ${at(0.05)} to ${at(0.95)} ms.`,
  ];
}

/** The end of the output. */
export function summaryOf(
  { worst, findings, fitted, everydayMillis, ...counts }: Progress,
  operations: number,
): string {
  const count = (kind: Finding["kind"]): string =>
    `${findings.filter((each) => each.kind === kind).length} ${kind}`;
  return [
    ...["\nThe worst calls by time:", ...worst.millis.map(describeCall)],
    ...["\nThe worst calls by memory:", ...worst.megabytes.map(describeCall)],
    `\n${counts.cases} cases of ${Object.values(fitted).filter(Boolean).length} operations (of ${operations}) were screened ` +
      `in ${counts.seconds.toFixed(0)} processor seconds; ${counts.skipped} more did not fit their operation.`,
    ...describeTimes(everydayMillis),
    `${counts.measured} whole calls were measured. Findings: ${count("too cheap")}, ${count("too dear")}.`,
  ].join("\n");
}
