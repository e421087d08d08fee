import type { BackgroundStatus } from "@destiny/core/replica/wiring/background-status";
import type { FailureKind } from "@destiny/core/service/interface/failures";
import { isHeld, type JobObstacle } from "@destiny/core/service/interface/job-work";
import type { StatusReport } from "../observability/status-report.ts";

const SUBJECTS: Readonly<Record<FailureKind, string>> = {
  scheduled: "the scheduled command",
  recurring: "the recurring command",
  job: "the job",
};
/** What a job waits for. */
export const AWAITED: Readonly<Record<JobObstacle, string>> = {
  quota: "room in the state",
  index: "an index",
  failures: "failures to be repeated or dismissed",
  events: "its share of the events",
};
const NAMED_MAX = 5;
/** As in the alert `DestinyBacklogNearlyFull`. */
const BACKLOG_FILL_MAX = 0.8;

/** The background work, as the replica that has executed most reports it. Version 0.9.0 reports none. */
export function backgroundOf(statuses: readonly StatusReport[]): BackgroundStatus | undefined {
  const reporting = statuses.filter(({ background }) => background !== undefined);
  return reporting.sort((one, other) => other.executed - one.executed)[0]?.background;
}

/** The sentence about failures that nobody has repeated or dismissed, if there are any. */
export function failureRemarksOf(statuses: readonly StatusReport[]): string[] {
  const { failureCount = 0, failures = [] } = backgroundOf(statuses) ?? {};
  if (failureCount === 0) return [];
  const named = failures
    .slice(0, NAMED_MAX)
    .map(({ kind, name, count }) => `${`${SUBJECTS[kind]} ${name}`.trim()} (${formatCount(count)})`);
  const list = [...named, ...(failures.length > NAMED_MAX ? ["others"] : [])].join(", ");
  const waits = failureCount === 1 ? "1 failure waits" : `${formatCount(failureCount)} failures wait`;
  return [harmless(`${waits} to be repeated or dismissed: ${list}. See destiny failures.`)];
}

/** The other sentences about background work that needs attention. */
export function backgroundRemarksOf(statuses: readonly StatusReport[]): string[] {
  const background = backgroundOf(statuses);
  return background === undefined
    ? []
    : [...heldCommandsOf(background), ...heldJobsOf(background), ...backlogRemarksOf(background)].map(
        harmless,
      );
}

function heldJobsOf({ jobs }: BackgroundStatus): string[] {
  return jobs.flatMap(({ name, id, waitsFor }) =>
    isHeld(waitsFor) ? `The job ${name} (${id}) waits for ${AWAITED[waitsFor]}.` : [],
  );
}

function backlogRemarksOf({ backlogs }: BackgroundStatus): string[] {
  const remarks = new Set<string>();
  for (const { organisation, isHeld, fill } of backlogs) {
    const subject = `messages to ${organisation}`;
    if (isHeld)
      remarks.add(`The cluster was restored, so ${subject} wait until it runs destiny messages confirm.`);
    if (fill > BACKLOG_FILL_MAX)
      remarks.add(
        `The backlog of ${subject} is at ${Math.round(100 * fill)}% of its limit: its gateway must deliver them.`,
      );
  }
  return [...remarks];
}

function heldCommandsOf({ held: { count, names } }: BackgroundStatus): string[] {
  if (count === 0) return [];
  const subject = count === 1 ? "1 due command is" : `${formatCount(count)} due commands are`;
  return [
    `${subject} held and tried again (${names.slice(0, NAMED_MAX).join(", ")}), for lack of room in the state, ` +
      "for an unfinished index or conversion, or for too many failures. The replicas' logs have the errors.",
  ];
}

/** Names come from other machines, and must not control a terminal. */
export function harmless(text: string): string {
  return text.replaceAll(/\p{C}/gu, " ");
}

export function formatCount(count: number): string {
  return count.toLocaleString("en-US");
}

/** A time in UTC, to the minute. Another machine may have sent any value. */
export function formatTime(millis: number): string {
  const text: string | null = new Date(millis).toJSON();
  return text === null ? "-" : `${text.slice(0, -8).replace("T", " ")} UTC`;
}
