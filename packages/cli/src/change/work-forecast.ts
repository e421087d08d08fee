// Finds the functions that have come near the limit of work that they have after an upgrade, and refuses those above it.

import { callLimitsOf, keptLimitsOf } from "@destiny/core/service/interface/call-limits";
import { faultsOfGenesis } from "@destiny/node/genesis/check-genesis";
import { type Genesis, parametersOf } from "@destiny/node/genesis/genesis";
import { runsOwnService } from "@destiny/node/genesis/older-data";
import { WORK_NAME, type WorkReport } from "@destiny/node/host/history/version-source";
import { fetchEach } from "@destiny/operator/changes/fetch-version";
import type { Survey } from "@destiny/operator/changes/survey";
import { isNearLimit } from "@destiny/runtime/determinism/output/function-statistics";
import { type Peak, type PeakRecord, parsePeaks } from "@destiny/runtime/determinism/output/work-peaks";
import { shareOfLimit } from "@destiny/runtime/realm/metering/meter";
import { Option } from "commander";
import { repeated } from "../options/options.ts";
import { shellWord } from "../output/command-name.ts";
import { Failure } from "../output/failure.ts";
import { note } from "../output/print.ts";
import { printable } from "../output/user-text.ts";
import type { ChangeOptions } from "./change-options.ts";
import { readAsAdministrator } from "./version-in-force.ts";

/** What everyday code may count in a millisecond, where sizes were not counted. */
const UNITS_PER_MILLI = 4_000;
const NAME_LENGTH_MAX = 100;

/** The options of a command that approves an upgrade. */
export interface ForecastOptions extends ChangeOptions {
  readonly acceptOverLimit?: readonly string[];
}

/** What the replicas' figures say about an upgrade. */
export interface Forecast {
  readonly lines: readonly string[];
  /** The functions whose costliest call would fail after the upgrade. */
  readonly overLimit: readonly string[];
}

/** `--accept-over-limit`, which the drafter and each further approver must give. */
export function overLimitOption(): Option {
  return new Option(
    "--accept-over-limit <function>",
    "go on although a past call of this function is above its limit of work after the upgrade; may be repeated",
  ).argParser(repeated);
}

/** Prints the forecast before a raise or a new version. Throws for a function above its limit that is not accepted. */
export async function checkWork(
  survey: Survey,
  next: Genesis | null,
  options: ForecastOptions,
): Promise<void> {
  const { current } = survey;
  if (next === null || !runsOwnService(next)) return;
  const isRaise = parametersOf(next).featureLevel > parametersOf(current).featureLevel;
  if (!isRaise && next.service?.version === current.service?.version) return;
  const texts = await readAsAdministrator(survey, options, (reader, signal) =>
    fetchEach(reader, WORK_NAME, signal),
  );
  const { lines, overLimit } = forecastOf(texts ?? [], next, faultsOfGenesis(current).oneCorrect);
  for (const line of lines) note(line);
  const refused = overLimit.filter((name) => !options.acceptOverLimit?.includes(name));
  if (refused.length === 0) return;
  const flags = overLimit.map((name) => `--accept-over-limit ${shellWord(printable(name))}`);
  throw new Failure(
    `not approved: after this upgrade, such calls of ${printable(refused.join(", "))} would fail. ` +
      `Raise limits.work in a new version. If the version does less work there, or those calls may fail, each approver gives ${flags.join(" ")}`,
  );
}

/**
 * `texts` has the answers of the replicas. A query runs at only some of them, so each one's figures count. The limit and
 * the names are those of `oneCorrect` replicas, so that a faulty one cannot hold up an upgrade with ever new names.
 */
export function forecastOf(
  texts: readonly string[],
  next: Pick<Genesis, "parameters" | "service">,
  oneCorrect: number,
): Forecast {
  const unknown = (cause: string): Forecast => ({
    lines: [`it is not known whether a function is near its limit of work after this upgrade: ${cause}`],
    overLimit: [],
  });
  const reports = texts.flatMap((text) => parsePeaks<WorkReport>(text) ?? []);
  if (reports.length === 0)
    return unknown("the replicas tell that only to a --key that may read the history");
  const version = next.service?.version ?? "";
  const work = reports
    .map((each) => Object(each.limits)[version])
    .filter((limit) => limit === null || (Number.isInteger(limit) && limit > 0))
    .map((limit): number => limit ?? Number.MAX_VALUE)
    .sort((one, other) => one - other)[oneCorrect - 1];
  if (work === undefined) return unknown(`too few replicas have version ${version} yet`);
  if (work === Number.MAX_VALUE) return { lines: [], overLimit: [] };

  const shares = new Map<string, number>();
  for (const [name, ...peak] of reports.flatMap(({ peaks }) => peaks))
    shares.set(name, Math.max(shares.get(name) ?? 0, shareOf(peak, work, next)));
  const since = `${new Date(Math.max(...reports.map((each) => each.since))).toISOString().slice(0, 16)}Z`;
  if (shares.size === 0)
    return unknown(`the replicas have kept figures since ${since}, and have seen no call`);
  const exists = (name: string): boolean =>
    reports.filter((each) => namesIn(each, version).includes(name)).length >= oneCorrect;
  const near = [...shares]
    .filter(([name, share]) => isNearLimit(share) && exists(name))
    .sort((one, other) => other[1] - one[1]);
  return {
    lines: describeNear(near, `nothing is known of calls before ${since}`),
    overLimit: near.flatMap(([name, share]) => (share >= 1 ? name : [])),
  };
}

/** The functions of a version. A replica of the last release names only those that it has run. */
function namesIn(
  { functions, peaks }: PeakRecord & Partial<WorkReport>,
  version: string,
): readonly unknown[] {
  const listed: unknown = Object(functions)[version];
  return Array.isArray(listed) ? listed : peaks.map(([name]) => name);
}

function describeNear(near: readonly (readonly [string, number])[], unseen: string): string[] {
  if (near.length === 0)
    return [`no function has used half of the limit of work that it has after this upgrade; ${unseen}`];
  return [
    "these functions have come near the limit of work that they have after this upgrade:",
    ...near.map(([name, share]) => `  ${printable(name.slice(0, NAME_LENGTH_MAX))}: ${percentOf(share)}`),
    `Calls fail at 100%. The figures are estimates from the calls of the running version, and ${unseen}.`,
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
