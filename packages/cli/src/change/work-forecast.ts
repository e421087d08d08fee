// Tells an administrator which functions have come near the limit of work that they have after an upgrade.
import { KEY_VALUE } from "@destiny/core/key-value/key-value";
import { callLimitsOf, keptLimitsOf } from "@destiny/core/service/interface/call-limits";
import { type Genesis, parametersOf } from "@destiny/node/genesis/genesis";
import { WORK_NAME, type WorkReport } from "@destiny/node/host/history/version-source";
import { fetchEach } from "@destiny/operator/changes/fetch-version";
import type { Survey } from "@destiny/operator/changes/survey";
import { isNearLimit } from "@destiny/runtime/determinism/output/function-statistics";
import { type Peak, parsePeaks } from "@destiny/runtime/determinism/output/work-peaks";
import { shareOfLimit } from "@destiny/runtime/realm/metering/meter";
import { printable } from "../output/user-text.ts";
import type { ChangeOptions } from "./change-options.ts";
import { readAsAdministrator } from "./version-in-force.ts";

/** What everyday code may count in a millisecond, where sizes were not counted. */
const UNITS_PER_MILLI = 4_000;
const NAME_LENGTH_MAX = 100;

/** The lines to print before a raise or a new version. Empty for other changes, and without a limit of work. */
export async function forecastWork(survey: Survey, next: Genesis, options: ChangeOptions): Promise<string[]> {
  const { current } = survey;
  const level = parametersOf(next).featureLevel;
  const isNew =
    level > parametersOf(current).featureLevel || next.service?.version !== current.service?.version;
  if (!isNew || (next.service ?? KEY_VALUE).name === KEY_VALUE.name) return [];
  const texts = await readAsAdministrator(survey, options, (reader, signal) =>
    fetchEach(reader, WORK_NAME, signal),
  );
  return describeForecast(texts ?? [], next);
}

/** `texts` has the answers of the replicas. A query runs at only some of them, so each answer counts. */
export function describeForecast(
  texts: readonly string[],
  next: Pick<Genesis, "parameters" | "service">,
): string[] {
  const unknown = "it is not known whether a function is near its limit of work after this upgrade";
  const reports = texts.flatMap((text) => parsePeaks<WorkReport>(text) ?? []);
  if (reports.length === 0)
    return [`${unknown}: the replicas tell that only to a --key that may read the history`];
  const version = next.service?.version ?? "";
  const limits = reports
    .map((each) => Object(each.limits)[version])
    .filter((work) => work === null || (Number.isInteger(work) && work > 0));
  if (limits.length === 0) return [`${unknown}: the replicas do not have version ${version} yet`];
  const work = Math.min(...limits.map((each) => each ?? Number.POSITIVE_INFINITY));
  if (work === Number.POSITIVE_INFINITY) return [];

  const shares = new Map<string, number>();
  for (const [name, ...peak] of reports.flatMap(({ peaks }) => peaks))
    shares.set(name, Math.max(shares.get(name) ?? 0, shareOf(peak, work, next)));
  const since = `${new Date(Math.max(...reports.map((each) => each.since))).toISOString().slice(0, 16)}Z`;
  if (shares.size === 0)
    return [`${unknown}: the replicas have kept figures since ${since}, and have seen no call`];
  const near = [...shares].filter(([, share]) => isNearLimit(share)).sort((one, other) => other[1] - one[1]);
  const unseen = `nothing is known of calls before ${since}`;
  if (near.length === 0)
    return [`no function has used half of the limit of work that it has after this upgrade; ${unseen}`];
  return [
    "WARNING: these functions have come near the limit of work that they have after this upgrade:",
    ...near.map(([name, share]) => `  ${printable(name.slice(0, NAME_LENGTH_MAX))}: ${percentOf(share)}`),
    "Calls fail at 100%, unless a new version does less work in them or raises limits.work.",
    `The figures are estimates from the calls of the running version, and ${unseen}.`,
  ];
}

/** `millis` is the longest call whose sizes were not counted, so it is 0 if all were. */
function shareOf(
  [units, withSizes, millis]: Peak,
  workMax: number,
  { parameters }: Pick<Genesis, "parameters">,
): number {
  const limits = keptLimitsOf({ ...callLimitsOf({}), workMax }, parameters.limitsLevel);
  // A version without a limit has only times.
  const plain = units || 1_000 * millis;
  return shareOfLimit(limits, plain, Math.max(withSizes, millis * UNITS_PER_MILLI));
}

const percentOf = (share: number): string =>
  share >= 10 ? "over 1,000%" : `about ${Math.round(100 * share)}%`;
