import { DEFAULT_QUOTA_BYTES, type Parameters, RETAINED_KINDS } from "@destiny/core/parameters";
import type { Genesis } from "./genesis.ts";

/** The parameters that limit the size of the state. */
export type Quota = Pick<
  Parameters,
  "quotaBytes" | "historyBytesKept" | "shareBytes" | "shares" | "retention"
>;

/** The limits that are set, in a form in which equal limits have equal JSON. */
export function quotaOf({
  quotaBytes,
  historyBytesKept,
  shareBytes,
  shares = {},
  retention = {},
}: Quota): Quota {
  const kinds = [...RETAINED_KINDS, "eventsAfter" as const].filter((kind) => retention[kind] !== undefined);
  const named = Object.entries(shares).sort(([one], [other]) => (one < other ? -1 : 1));
  return {
    ...(quotaBytes !== undefined && { quotaBytes }),
    ...(historyBytesKept !== undefined && { historyBytesKept }),
    ...(shareBytes !== undefined && { shareBytes }),
    ...(named.length > 0 && { shares: Object.fromEntries(named) }),
    ...(kinds.length > 0 && { retention: Object.fromEntries(kinds.map((kind) => [kind, retention[kind]])) }),
  };
}

/** The parameters with `quota` in place of their limits. */
export function withQuota(parameters: Parameters, quota: Quota): Parameters {
  const {
    quotaBytes: _q,
    historyBytesKept: _h,
    shareBytes: _e,
    shares: _s,
    retention: _r,
    ...others
  } = parameters;
  return { ...others, ...quotaOf(quota) };
}

/** The kinds of stored bytes whose default retention is at most the quota. */
export const KINDS_IN_QUOTA = ["events", "replies", "compacted"] as const;

/** Whether nothing but the disks limits what one client or organisation stores. Shares do not limit strangers. */
export function canOnePartyFillDisks({
  parameters,
  admission,
}: Pick<Genesis, "parameters" | "admission">): boolean {
  if (parameters.quotaBytes !== undefined) return false;
  return parameters.shareBytes === undefined || admission.type === "anyone";
}

/** The command that gives a cluster the quota of a new one. A cluster with much data needs a larger size. */
export const SET_QUOTA_COMMAND: string = `destiny quota ${DEFAULT_QUOTA_BYTES / 2 ** 30}GiB`;
