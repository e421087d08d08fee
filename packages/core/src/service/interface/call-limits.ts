import { checkOptionNames } from "../../kernel/options.ts";
import { type Level, rulesOf } from "../../kernel/rules.ts";
import type { Resource } from "./resources.ts";

/** What a definition can give as `limits`. */
export interface ServiceLimits {
  /** The most work of one call, in units of about a microsecond: 200,000 if absent, and at most 60,000,000. */
  readonly work?: number;
}

/** The limits of one call. They decide results, so a change needs new rules (docs/design.md#metering). */
export interface CallLimits {
  readonly workMax: number;
  /** The least room for work that is charged by sizes, in addition to `workMax`. */
  readonly sizeRoomMin?: number;
  /** The most nested calls of functions. */
  readonly depthMax: number;
  /** The most arguments that one spread or `apply` passes. */
  readonly argumentsMax: number;
  /** Whether computing adds to replicated deficits. False if the program may take other steps on each machine. */
  readonly isCharged: boolean;
  /** Whether the epoch lacks the rule `countsEngineWork`. */
  readonly skipsEngineWork?: boolean;
}

/** The default limits. Depth and arguments fit into V8's default stack. */
const CALL_LIMITS: CallLimits = {
  workMax: 200_000,
  depthMax: 1_000,
  argumentsMax: 50_000,
  isCharged: true,
};

/** The room for sizes of a version whose limit was chosen before sizes counted: what everyday code needs in a second. */
const KEPT_SIZE_ROOM = 4_000_000;

/** The limits of a version in an epoch with this parameter `limitsLevel`. */
export function keptLimitsOf(limits: CallLimits, limitsLevel: number | undefined): CallLimits {
  return limitsLevel === undefined ? limits : { ...limits, sizeRoomMin: KEPT_SIZE_ROOM };
}

/** The limits with the prices of this feature level. */
export function limitsAt(limits: CallLimits, level: Level): CallLimits {
  return rulesOf(level).countsEngineWork ? limits : { ...limits, skipsEngineWork: true };
}

/** The highest `limits.work`: about a minute. */
const RAISED_WORK_MAX = 60_000_000;

/** The limits of a version's calls. Throws a TypeError if its `limits` are invalid. */
export function callLimitsOf(limits: ServiceLimits | undefined, allow: readonly Resource[] = []): CallLimits {
  const errorOf = (message: string): Error => new TypeError(`defineService: limits: ${message}`);
  if (limits !== undefined && allow.some((resource) => resource !== "environment"))
    throw errorOf(
      "a service that allows files, processes or the network runs outside the realm, without limits",
    );
  checkOptionNames(limits, { work: true }, errorOf);
  const { work = CALL_LIMITS.workMax } = limits ?? {};
  if (!Number.isInteger(work) || work < 1 || work > RAISED_WORK_MAX)
    throw errorOf(`work must be a whole number from 1 to ${RAISED_WORK_MAX}`);
  return { ...CALL_LIMITS, workMax: work, isCharged: allow.length === 0 };
}
