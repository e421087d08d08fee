import type { Parameters } from "@destiny/core/parameters";
import { configuredLimits } from "@destiny/core/replica/state/retention/retention";
import { KINDS_IN_QUOTA } from "@destiny/node/genesis/quota";
import { formatBytes } from "@destiny/system/files/format-bytes";

/** What each retention keeps, and what follows from a retention of 0. */
const KINDS = {
  audit: [
    "the audit log",
    "Commands succeed without a record until this retention is raised. No audit, follower or mirror can cross that gap",
  ],
  events: ["the events", "New events are lost too, which --erase-events avoids"],
  history: ["etcd's old revisions", "etcd's watches fail at each change"],
  replies: ["the stored replies", "A call that needs its reply again ends with an unknown outcome"],
  idempotency: ["the idempotency records", "A call with a deleted key can later execute again"],
} as const;

const NAMES_IN_QUOTA = {
  events: "events",
  replies: "stored replies",
  compacted: "compacted revisions",
} as const;

/** Tells the administrators what the retentions and the quota of a change will delete. */
export function retentionWarnings(before: Partial<Parameters>, after: Partial<Parameters>): string[] {
  const had = { ...configuredLimits(before), audit: before.retention?.audit ?? Number.POSITIVE_INFINITY };
  const named = { ...after.retention, history: after.historyBytesKept };
  const deletions = (Object.keys(KINDS) as (keyof typeof KINDS)[]).flatMap((kind) => {
    const [name, effect] = KINDS[kind];
    const bytes = named[kind] ?? had[kind];
    if (bytes >= had[kind]) return [];
    // The lowest retention of etcd's history is 1.
    return bytes > 1 ? `${name} beyond ${formatBytes(bytes)}` : `${name}. ${effect}`;
  });
  if (named.eventsAfter !== undefined && named.eventsAfter !== before.retention?.eventsAfter)
    deletions.push(`the events up to number ${named.eventsAfter}. A stream that has not read that far fails`);
  return [
    ...quotaWarnings(before, after),
    ...deletions.map((deletion) => `WARNING: every replica permanently deletes ${deletion}`),
  ];
}

/** A retention that the change does not name follows the quota. */
function quotaWarnings(before: Partial<Parameters>, after: Partial<Parameters>): string[] {
  const had = configuredLimits(before);
  const has = configuredLimits(after);
  return KINDS_IN_QUOTA.filter((kind) => has[kind] < had[kind] && after.retention?.[kind] === undefined).map(
    (kind) => `WARNING: all but the newest ${formatBytes(has[kind])} of ${NAMES_IN_QUOTA[kind]} are deleted`,
  );
}
