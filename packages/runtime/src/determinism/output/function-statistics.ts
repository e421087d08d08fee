import type { CallUsage } from "@destiny/core/service/values/work";
import type { Outcome } from "@destiny/core/wire/clients/reply";

/** Limits on the statistics that a replica keeps of its service's functions. */
export const STATISTICS_LIMITS = {
  /** Further functions are counted together. */
  functions: 500,
  /** The fraction of the limit of work from which operators are warned: the work can no longer double. */
  warnedShare: 0.5,
  /** A fraction is recent for one to two such periods. */
  periodMillis: 3_600_000,
} as const;

const OTHERS = "(others)";

/** What the calls of one function have used at this replica. */
export interface FunctionTotals {
  readonly name: string;
  calls: number;
  /** Includes refused calls. */
  failed: number;
  millis: number;
  millisMax: number;
  rowsRead: number;
  rowsReadMax: number;
  /** The largest fraction of the limit of work that a call has used. Undefined without a limit. */
  workShareMax: number | undefined;
}

/** The largest fraction of its limit of work that a recent call of a function has used. */
export interface RecentShare {
  readonly name: string;
  readonly share: number;
}

interface Counted {
  readonly totals: FunctionTotals;
  /** The largest fractions of this period and of the one before. */
  share: number;
  shareBefore: number;
}

/** Sums up the calls of each function. The names are the service's own, so no caller can add one. */
export class FunctionStatistics {
  readonly #functions = new Map<string, Counted>();

  /**
   * Counts a run, and of a discarded one only the time. Returns true for the function's first call in this period
   * that is near the limit of work.
   */
  add({ name, millis, rowsRead, workShare }: CallUsage, outcome: Outcome | null): boolean {
    if (name === undefined) return false;
    const counted = this.#functions.get(name) ?? this.#open(name);
    const { totals, share } = counted;
    totals.millis += millis;
    if (outcome === null) return false;
    totals.calls += 1;
    if (!outcome.ok) totals.failed += 1;
    totals.millisMax = Math.max(totals.millisMax, millis);
    totals.rowsRead += rowsRead;
    totals.rowsReadMax = Math.max(totals.rowsReadMax, rowsRead);
    if (workShare === undefined || workShare <= share) return false;
    totals.workShareMax = Math.max(totals.workShareMax ?? 0, workShare);
    counted.share = workShare;
    return isNearLimit(workShare) && !isNearLimit(share);
  }

  /** The function that has taken the most time first. */
  list(): FunctionTotals[] {
    return [...this.#functions.values()]
      .map(({ totals }) => ({ ...totals }))
      .filter(({ calls }) => calls > 0)
      .sort((one, other) => other.millis - one.millis);
  }

  /** Of the functions that have a limit of work. */
  recentShares(): RecentShare[] {
    return [...this.#functions.values()]
      .filter(({ totals }) => totals.workShareMax !== undefined)
      .map(({ totals, share, shareBefore }) => ({ name: totals.name, share: Math.max(share, shareBefore) }));
  }

  endPeriod(): void {
    for (const counted of this.#functions.values()) {
      counted.shareBefore = counted.share;
      counted.share = 0;
    }
  }

  clear(): void {
    this.#functions.clear();
  }

  #open(wanted: string): Counted {
    const name = this.#functions.size < STATISTICS_LIMITS.functions ? wanted : OTHERS;
    const counted = this.#functions.get(name) ?? {
      totals: {
        name,
        calls: 0,
        failed: 0,
        millis: 0,
        millisMax: 0,
        rowsRead: 0,
        rowsReadMax: 0,
        workShareMax: undefined,
      },
      share: 0,
      shareBefore: 0,
    };
    this.#functions.set(name, counted);
    return counted;
  }
}

/** Whether operators are warned of a call with this fraction of its limit of work. */
export function isNearLimit(share: number): boolean {
  return share >= STATISTICS_LIMITS.warnedShare;
}

/** What follows from work near the limit, and what helps. */
export const WORK_ADVICE =
  "Calls fail at 100%: use an index, divide the work among calls, or raise limits.work.";
