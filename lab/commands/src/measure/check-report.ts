import type { CampaignResult } from "@destiny/check/campaign/campaign";
import { describeFinding, type Replayed } from "@destiny/check/campaign/replay";
import { type NamedSubject, variantOf } from "@destiny/check/campaign/subject";
import { protocolArguments } from "@destiny/cli/options/protocol-options";
import { formatPairs } from "@destiny/cli/output/print";

/**
 * The results of `destiny check`. `shrunk` is the first violation, reduced to the events that matter; null if
 * there is none.
 */
export interface CheckReport {
  readonly subject: NamedSubject;
  readonly seconds: number;
  readonly result: CampaignResult;
  readonly shrunk: Replayed | null;
}

/** The report for `--json`. */
export function checkReport({ subject, seconds, result, shrunk }: CheckReport): object {
  const { protocol, n, slow } = subject;
  const { seeds, tally, failures } = result;
  const { counts, faults } = tally;
  const violations = failures.length;
  return {
    protocol,
    replicas: n,
    slow,
    ...variantOf(subject),
    seeds,
    seconds,
    counts,
    faults,
    violations,
    failures,
    shrunk,
  };
}

/** The report as text, with the command that replays each violation. */
export function describeCheck({ subject, seconds, result, shrunk }: CheckReport): string {
  const { protocol, n, slow } = subject;
  const { seeds, tally, failures } = result;
  const counts = Object.entries(tally.counts).map(([name, count]): [string, string] => [name, `${count}`]);
  const faults = Object.entries(tally.faults).map(([kind, count]): [string, string] => [
    `fault: ${kind}`,
    `${count}`,
  ]);
  const summary = formatPairs([
    ["protocol", `${protocol}, ${n} replicas${slow === 0 ? "" : `, --slow ${slow}`}`],
    ["seeds", `${seeds} in ${seconds.toFixed(1)} s`],
    ...counts.sort(),
    ...faults.sort(),
    ["violations", `${failures.length}`],
  ]);
  const found = failures.map(
    ({ seed, finding }) =>
      `seed ${seed}: ${finding?.oracle}: ${finding?.message.split("\n")[0]}\n  ${replayCommand(subject, seed)}`,
  );
  return [
    summary,
    ...found,
    ...(shrunk === null ? [] : [`\n${describeFinding(shrunk)}`, ...viewAdvice(subject, shrunk.seed)]),
  ].join("\n");
}

/**
 * The lines that say how to record a failing seed and look at it; none for a run with changes, which cannot
 * be recorded.
 */
export function viewAdvice(subject: NamedSubject, seed: number): readonly string[] {
  if (subject.changes === true || subject.callers === true) return [];
  const file = `seed-${seed}.trace`;
  return [
    "\nTo see the violation in a diagram:",
    `  ${replayCommand(subject, seed)} --trace ${file}`,
    `  destiny view ${file}`,
  ];
}

/** The command line that replays one seed. */
function replayCommand(subject: NamedSubject, seed: number): string {
  const { protocol, n, slow, replies, signers, intruder } = subject;
  const beside = slow === 0 ? "" : ` --slow ${slow}`;
  const style = replies === undefined ? "" : ` --replies ${replies}`;
  const added = (
    ["applications", "changes", "connections", "links", "callers", "users", "background"] as const
  )
    .map((flag) => (subject[flag] === true ? ` --${flag}` : ""))
    .join("");
  const trust = `${intruder === true ? " --intruder" : ""}${signers === "external" ? " --signers external" : ""}`;
  return `destiny check ${protocolArguments(protocol)} --replicas ${n}${beside}${style}${added}${trust} --replay ${seed}`;
}
