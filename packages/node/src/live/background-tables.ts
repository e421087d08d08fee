import type { BackgroundStatus } from "@destiny/core/replica/wiring/background-status";
import type { StatusReport } from "../observability/status-report.ts";
import { AWAITED, backgroundOf, formatCount, formatTime, harmless } from "./background-remarks.ts";

/** A table that `destiny status` and the live page show. A terminal shows no title, so the first heading names the rows. */
export interface BackgroundTable {
  readonly title: string;
  readonly headings: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

const TABLES: readonly ((background: BackgroundStatus) => BackgroundTable)[] = [
  jobTable,
  recurringTable,
  messagesTable,
];

/** The tables of background work that have rows. */
export function backgroundTablesOf(statuses: readonly StatusReport[]): BackgroundTable[] {
  const background = backgroundOf(statuses);
  if (background === undefined) return [];
  return TABLES.map((tableOf) => tableOf(background))
    .filter(({ rows }) => rows.length > 0)
    .map((table) => ({ ...table, rows: table.rows.map((row) => row.map(harmless)) }));
}

function jobTable({ jobs }: BackgroundStatus): BackgroundTable {
  return {
    title: "Jobs",
    headings: ["job", "id", "state", "visited", "failed", "total"],
    rows: jobs.map(({ name, id, status, waitsFor, visited, failed, total }) => [
      name,
      id,
      waitsFor === null ? status : `waits for ${AWAITED[waitsFor]}`,
      ...[visited, failed, total].map(formatCount),
    ]),
  };
}

function messagesTable({ backlogs }: BackgroundStatus): BackgroundTable {
  return {
    title: "Outgoing messages",
    headings: ["messages to", "channel", "waiting", "oldest", "of the limit"],
    rows: backlogs.map(({ organisation, channel, count, oldestAt, fill, isHeld }) => [
      organisation,
      channel,
      formatCount(count) + (isHeld ? " (held)" : ""),
      formatTime(oldestAt),
      `${Math.round(100 * fill)}%`,
    ]),
  };
}

function recurringTable({ recurring }: BackgroundStatus): BackgroundTable {
  return {
    title: "Recurring commands",
    headings: ["recurring command", "cron", "time zone", "next", "last", "result"],
    rows: recurring.map(({ name, cron, timeZone, next, isHeld, last }) => [
      name,
      cron,
      timeZone,
      formatTime(next) + (isHeld ? " (held)" : ""),
      ...(last === null ? ["-", "-"] : [formatTime(last.at), last.hasFailed ? "failed" : "done"]),
    ]),
  };
}
