import { OperationFailedError } from "@destiny/client/calls/operation-result";
import type { ExecutedParts } from "@destiny/core/replica/reads/read-router";
import { decodeEvent } from "@destiny/core/replica/state/events/event-questions";
import { callIdOf } from "@destiny/core/service/interface/call-id";
import { decodeFailure, type Failure, numberOfFailure } from "@destiny/core/service/interface/failures";
import { ID_PREFIX } from "@destiny/core/service/interface/scheduled-id";
import { decodeJson, type Json } from "@destiny/core/service/values/canonical-json";
import { readFailure } from "@destiny/core/service/values/failure-details";
import { OutcomeCode } from "@destiny/core/wire/clients/reply";
import { SERVICE_CALLER } from "@destiny/core/wire/clients/service-caller";
import { toHex } from "@destiny/core/wire/hex";
import { unlessMalformed } from "@destiny/core/wire/reader";
import { describeError } from "@destiny/runtime/determinism/output/error-description";
import {
  type FunctionStatistics,
  isNearLimit,
} from "@destiny/runtime/determinism/output/function-statistics";
import {
  CALL_LIMITS,
  type RecentCall,
  type RecentCalls,
} from "@destiny/runtime/determinism/output/recent-calls";
import { subjectOf } from "@destiny/runtime/determinism/output/service-log";
import { reportText } from "@destiny/runtime/determinism/output/service-report";
import { liveQueryReportsOf } from "../observability/live-query-report.ts";
import { timeOfCall } from "./call-time.ts";
import type { CallRow, EventRow, FunctionRow, Invoked, Rows, ScheduledRow } from "./data-report.ts";
import { type Asked, numbersIn, takeRows, textOrHex } from "./rows.ts";

/** A replica's calls, scheduled commands and events. */
export interface Activity extends ExecutedParts {
  readonly calls?: RecentCalls | undefined;
  readonly functions?: FunctionStatistics | undefined;
  /** The names of clients, by their keys in hexadecimal. */
  readonly names?: Readonly<Record<string, string>> | undefined;
}

/** Lists the latest calls, the newest first. */
export function callRows({ calls, names }: Activity, { after, failed, id, limit }: Asked): Rows<CallRow> {
  const selected = (calls?.list() ?? []).filter(
    ({ number, outcome }) => !(failed && outcome.ok) && (after === undefined || number < Number(after)),
  );
  return takeRows(
    id === undefined ? selected : selected.filter((call) => idOf(call) === id),
    limit,
    (call) => callRowOf(call, names),
    ({ number }) => String(number),
  );
}

/** Lists the functions, the one that has taken the most time first. */
export function functionRows(
  { functions, watched }: Activity,
  { after, limit }: Pick<Asked, "after" | "limit">,
): Rows<FunctionRow> {
  const all = functions?.list() ?? [];
  const live = new Map(liveQueryReportsOf(watched, all).map((report) => [report.name, report]));
  return takeRows(
    [...all.entries()].slice(Number(after ?? 0)),
    limit,
    ([, totals]) => ({
      ...totals,
      isNearLimit: isNearLimit(totals.workShareMax ?? 0),
      live: live.get(totals.name),
    }),
    ([rank]) => String(rank + 1),
  );
}

/** Lists the scheduled commands in the order in which they will run. */
export function scheduledRows({ schedule, names }: Activity, { after, limit }: Asked): Rows<ScheduledRow> {
  const [time = -1, last = 0] = after?.split(":").map(Number) ?? [];
  return takeRows(
    schedule?.following({ at: time, number: last }, limit + 1) ?? [],
    limit,
    ({ number, at, command, caller, user }) => ({
      id: ID_PREFIX + number,
      at,
      ...partsOf(command),
      ...callerOf({ caller, user }, names),
    }),
    ({ at, number }) => `${at}:${number}`,
  );
}

/** Lists the failures of all callers. */
export function failureRows({ failures }: Activity, { after, limit }: Asked): Rows<Failure> {
  const page = failures?.page({ after: numberOfFailure(after) ?? 0 }, limit);
  return { rows: page?.failures.map(decodeFailure) ?? [], next: page?.next ?? undefined };
}

/** Lists the kept events of all readers, the newest first. */
export function eventRows({ events }: Activity, asked: Asked): Rows<EventRow> {
  const numbers = numbersIn(events.expired + 1, events.count, { ...asked, reverse: !asked.reverse });
  return takeRows(numbers, asked.limit, (number) => {
    const { type, data, readers } = decodeEvent(events.read(number));
    return { number, type, data: decoded(data), readers };
  });
}

function callRowOf(call: RecentCall, names: Activity["names"]): CallRow {
  const { number, operation, occasion, outcome, output } = call;
  return {
    number,
    ...timeOfCall(call),
    kind: subjectOf(call),
    id: idOf(call),
    usage: call.usage,
    ...(isCut(operation) ? partsOfCut : partsOf)(operation.subarray(1)),
    ...callerOf(occasion, names),
    ...endOf(call),
    output: reportText(textOf(output).trimEnd()) || undefined,
    shortened: isCut(operation) || (outcome.ok && isCut(outcome.result)) || undefined,
  };
}

function idOf({ occasion, operation }: RecentCall): string {
  return callIdOf(toHex(occasion.caller), operation.subarray(1));
}

function endOf({
  outcome,
  error,
  errorText,
}: RecentCall): Pick<CallRow, "result" | "error" | "refusal" | "stack"> {
  if (outcome.ok) return { result: (isCut(outcome.result) ? textOf : decoded)(outcome.result) };
  const { message, refusal } = readFailure(
    new OperationFailedError(outcome.code, outcome.text || undefined).message,
  );
  const wasThrown = outcome.code === OutcomeCode.ServiceFailed && error !== undefined;
  return {
    error: message,
    refusal,
    stack: wasThrown ? (errorText ?? reportText(describeError(error))) : undefined,
  };
}

/** Who has made a call. */
export function callerOf(
  { caller, user }: Pick<RecentCall["occasion"], "caller" | "user">,
  names: Activity["names"],
): Pick<Invoked, "caller" | "callerName" | "user" | "roles"> {
  if (caller === SERVICE_CALLER) return { caller: toHex(caller), callerName: "the service" };
  if (user === undefined) return { caller: toHex(caller), callerName: names?.[toHex(caller)] };
  return { caller: toHex(caller), callerName: user.organisation, user: user.user, roles: user.roles };
}

/** Bytes that are not `[name, argument]` count as the argument of a call without a name. */
export function partsOf(body: Uint8Array): Pick<Invoked, "name" | "argument"> {
  const call = decoded(body);
  return Array.isArray(call) && typeof call[0] === "string"
    ? { name: call[0], argument: call[1] }
    : { name: "", argument: call };
}

function partsOfCut(body: Uint8Array): Pick<Invoked, "name" | "argument"> {
  const text = Buffer.from(body).toString();
  const [start = "", name = ""] = /^\["([^"]*)",/.exec(text) ?? [];
  return { name, argument: `${text.slice(start.length)}…` };
}

function isCut(bytes: Uint8Array): boolean {
  return bytes.length > CALL_LIMITS.bytesMax;
}

function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString() + (isCut(bytes) ? "…" : "");
}

/** The JSON in some bytes, or else their text. */
export function decoded(bytes: Uint8Array): Json {
  return (unlessMalformed(() => ({ value: decodeJson(bytes) })) ?? { value: textOrHex(bytes) }).value;
}
