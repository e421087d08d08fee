/** The first reason that holds decides the way of a read (docs/reference/monitoring-details.md). */
const PLANS = [
  { reason: "past", way: "certified" },
  { reason: "unsupported", way: "ordered" },
  { reason: "query", way: "ordered" },
  { reason: "local", way: "local" },
  { reason: "not-serving", way: "ordered" },
  { reason: "member-down", way: "ordered" },
  { reason: "busy", way: "ordered" },
  { reason: "restart", way: "ordered" },
  { reason: "member-late", way: "ordered" },
  { reason: "refused", way: "ordered" },
  { reason: "results-differ", way: "ordered" },
  { reason: "call-order", way: "ordered" },
  { reason: "present", way: "members" },
] as const;

export type ReadPlan = (typeof PLANS)[number];
export type ReadReason = ReadPlan["reason"];

/**
 * The past is certified, the present asks all members, and a read that meets an obstacle is ordered
 * (docs/design.md#reads). A client or a replica passes the reasons that it can see.
 */
export function planRead(holds: { readonly [Reason in ReadReason]?: boolean }): ReadPlan {
  for (const plan of PLANS) if (holds[plan.reason] === true) return plan;
  return { reason: "present", way: "members" };
}

/** Counts reads by the reason that has decided their way in the end. */
export class ReadCounts {
  readonly #counts = new Map<ReadReason, number>();

  add(reason: ReadReason, count = 1): void {
    this.#counts.set(reason, this.of(reason) + count);
  }

  of(reason: ReadReason): number {
    return this.#counts.get(reason) ?? 0;
  }

  get rows(): [count: number, way: string, reason: string][] {
    return PLANS.map(({ way, reason }) => [this.of(reason), way, reason]);
  }
}
