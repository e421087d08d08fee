// Counts the steps and the depth of the running call, and ends the call at a limit (docs/design.md#metering).
import type { CallLimits } from "@destiny/core/service/interface/call-limits";
import { withOriginal } from "@destiny/core/service/values/original-error";
import type { CallUsage, WorkMeter } from "@destiny/core/service/values/work";
import { DamagedStateError } from "@destiny/core/state-tree/hot-nodes";
import { restoreMessage } from "../../instrumentation/insertions.ts";

type Limit = "workMax" | "depthMax" | "argumentsMax";

/** A step takes about 10 ns. */
export const STEPS_PER_UNIT = 100;
/**
 * Steps and size steps together may reach this multiple of a call's limit, because sizes are priced for the worst case.
 * The benchmark of prices loads this number from a build.
 * @public
 */
export const SIZE_MARGIN = 3;
/** The part of a call's limit that Destiny's own functions have in addition. */
export const OWN_MARGIN = 0.5;
/** An ordered call that computes less is charged nothing for that. */
const CHARGED_UNITS_MIN = 128;
/** The least charge for a call that reaches a limit. It covers loading the modules anew. */
const FAILURE_UNITS = 40_000;
/** The limits while no call runs. Code can catch their error, as it can after a stack overflow of V8. */
export const LIMITS_OUTSIDE_CALLS: CallLimits = {
  workMax: Number.POSITIVE_INFINITY,
  depthMax: 20_000,
  argumentsMax: 131_072,
  isCharged: false,
};
/** V8's message in all supported versions of Node. */
const OVERFLOW = "Maximum call stack size exceeded";

// These texts become part of replies.
const MESSAGES: Record<Limit, (limit: number) => string> = {
  workMax: (limit) =>
    `the call has exceeded its limit of ${limit} units of work: ` +
    "divide the work among several calls, or raise limits.work in the service's definition",
  depthMax: (limit) =>
    `the call has exceeded its limit of ${limit} nested function calls: end the recursion, or use a loop`,
  argumentsMax: (limit) =>
    `the call has exceeded its limit of ${limit} arguments for one function: use a loop in place of the spread`,
};

/** The counters of the running code. Instrumented code reads and writes them directly. */
export const meter: {
  steps: number;
  /** The steps that were charged by the sizes of values. */
  sizeSteps: number;
  /** The steps of Destiny's own functions that have fitted into {@link OWN_MARGIN}. */
  ownSteps: number;
  /** The size steps that the next feature level would add. They decide no result. */
  skippedSteps: number;
  /** So many size steps take nothing from `stepsMax`. */
  sizeRoom: number;
  stepsMax: number;
  depth: number;
  /** How often Destiny's code has accessed the state or a value for the running or the last call. */
  accesses: number;
  limits: CallLimits;
  /** Absent while modules load, in `initial` and in `convert`, where only depth and arguments are limited. */
  call: CountedCall | undefined;
  /** Whether the modules of the running evaluation are instrumented. */
  isInstrumented: boolean;
  /** Whether counted code has ever reached the end of this process's stack. */
  hasOverflowed: boolean;
} = {
  steps: 0,
  sizeSteps: 0,
  ownSteps: 0,
  skippedSteps: 0,
  sizeRoom: Number.POSITIVE_INFINITY,
  stepsMax: Number.POSITIVE_INFINITY,
  depth: 0,
  accesses: 0,
  limits: LIMITS_OUTSIDE_CALLS,
  call: undefined,
  isInstrumented: false,
  hasOverflowed: false,
};

/** One call of a service, or one run of a key function or conversion outside a call. */
export class CountedCall {
  /** The first limit that the call has reached, as the error with which the call fails. */
  failure: Error | undefined;
  readonly limits: CallLimits;
  readonly work: WorkMeter;
  readonly unitsBefore: number;
  readonly #isOrdered: boolean;

  /** `work` counts the call's accesses to collections, which share the limit with its steps. */
  constructor(limits: CallLimits, work: WorkMeter = { units: 0 }, isOrdered = false) {
    this.#isOrdered = isOrdered;
    this.limits = limits;
    this.work = work;
    this.unitsBefore = work.units;
  }

  /** Counts all code for this call, until {@link end}. */
  begin(): void {
    meter.accesses = 0;
    begin(this, this.limits);
  }

  /** What the call throws in place of an error: {@link failure}, if the call has reached a limit. */
  errorFor(thrown: unknown): unknown {
    noteThrown(thrown);
    return thrown instanceof DamagedStateError ? thrown : (this.failure ?? thrown);
  }

  /** Adds the call's computing to the work by which clients take turns. */
  end(): void {
    const work = this.work;
    const { workMax, isCharged } = this.limits;
    const units = (meter.steps + meter.sizeSteps + meter.ownSteps) / STEPS_PER_UNIT;
    if (work.usage !== undefined) this.#noteUsage(work.usage);
    begin(undefined, LIMITS_OUTSIDE_CALLS);
    if (this.failure !== undefined) {
      // If the real stack has overflowed, each replica has done another amount of work.
      const most = workMax + sizeRoomOf(this.limits);
      work.units = this.unitsBefore + Math.max(FAILURE_UNITS, most);
    } else if (!this.#isOrdered) work.units += units;
    else if (isCharged) work.units += roundedCharge(units);
  }

  #noteUsage(usage: CallUsage): void {
    const units = this.work.units - this.unitsBefore + meter.steps / STEPS_PER_UNIT;
    const withSizes = units + meter.sizeSteps / STEPS_PER_UNIT;
    usage.workShare = Math.min(1, shareOfLimit(this.limits, units, withSizes));
    usage.units = units;
    // A raise compares this number with the limit.
    usage.withSizes = withSizes + meter.skippedSteps / STEPS_PER_UNIT;
  }
}

/** The units by which size steps may take a call beyond `workMax`. */
const sizeRoomOf = ({ workMax, sizeRoomMin = 0 }: CallLimits): number =>
  Math.max((SIZE_MARGIN - 1) * workMax, sizeRoomMin);

/** The used part of the nearer limit: that without size steps, or that with them. */
export function shareOfLimit(limits: CallLimits, units: number, withSizes: number): number {
  return Math.max(units / limits.workMax, withSizes / (limits.workMax + sizeRoomOf(limits)));
}

/** Rounds down to a power of two, so that a small correction of a program keeps the replicated deficits. */
function roundedCharge(units: number): number {
  return units < CHARGED_UNITS_MIN ? 0 : 1 << (31 - Math.clz32(units));
}

function begin(call: CountedCall | undefined, limits: CallLimits): void {
  meter.call = call;
  meter.limits = limits;
  meter.steps = 0;
  meter.sizeSteps = 0;
  meter.ownSteps = 0;
  meter.skippedSteps = 0;
  meter.sizeRoom = sizeRoomOf(limits) * STEPS_PER_UNIT;
  meter.depth = 0;
  meter.stepsMax = limits.workMax * STEPS_PER_UNIT;
}

/** To be called when an evaluation is entered. A conversion that was ended by force has left its depth behind. */
export function resetMeter(isInstrumented: boolean): void {
  meter.isInstrumented = isInstrumented;
  if (meter.call === undefined) begin(undefined, LIMITS_OUTSIDE_CALLS);
}

/** Throws for a limit. In a call, every later step throws again. */
export function exceed(limit: Limit): never {
  throw noteLimit(limit) ?? new RangeError(OVERFLOW);
}

function noteLimit(limit: Limit, overflow?: Error): Error | undefined {
  const { call, limits } = meter;
  if (call === undefined || call.failure !== undefined) return call?.failure;
  const failure = new Error(MESSAGES[limit](limits[limit]));
  call.failure = overflow === undefined ? failure : withOriginal(failure, overflow);
  meter.stepsMax = -1;
  return failure;
}

/** Looks at an error before other code gets it. An overflow of the real stack counts as the limit of depth. */
export function noteThrown(error: unknown): void {
  if (error instanceof RangeError && error.message === OVERFLOW) {
    meter.hasOverflowed = true;
    noteLimit("depthMax", error);
  } else if (error instanceof TypeError) restoreMessage(error);
}

/**
 * Runs code of Node that visits a service's values, and forgets the steps of the getters and proxies that it
 * has met. Versions of Node visit values differently.
 */
export function withoutSteps<Result>(code: () => Result): Result {
  const { steps, sizeSteps, ownSteps } = meter;
  try {
    return code();
  } finally {
    meter.steps = steps;
    meter.sizeSteps = sizeSteps;
    meter.ownSteps = ownSteps;
  }
}
