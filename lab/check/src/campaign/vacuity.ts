import { CLIENT_BEHAVIOUR_NAMES } from "../byzantine-clients/catalogue.ts";
import type { Tally } from "../run/tally.ts";
import type { CampaignResult } from "./campaign.ts";

/** Below so many seeds chance alone may leave something out. */
const SEEDS_MIN = 100;

/** The counts that must be above zero for a campaign to mean anything. */
const COUNTS = ["executed requests", "answered requests", "crash-recoveries", "evicted clients"];
const FAULTS = [
  "loss",
  "duplication",
  "replay",
  "reorder",
  "spikes",
  "partition",
  "thin-link",
  "crash",
  "pause",
  "stall",
  "skew",
];
/** Plans with changes, connections or thin links have few Byzantine clients. */
const CLIENT_FAULTS = CLIENT_BEHAVIOUR_NAMES.map((behaviour) => `client: ${behaviour}`);

/** The same for plans with applications. */
const APPLICATION_COUNTS = [
  "time rounds",
  "deferred requests",
  "scheduled commands run",
  "expired leases",
  "transactions",
  "failed comparisons",
  "etcd requests",
  "event pages",
  "rejected pages",
  "expired cursors",
  "agreed steps",
  "timed batches",
  "released requests",
  "linearizable reads: answered",
  "local reads: answered",
  "writes as barriers",
  "polls",
];
const APPLICATION_FAULTS = [
  "wrong clock",
  "lying clock",
  "forged reading",
  "misused readings of a batch",
  "lying event source",
  "jump of all clocks",
  "burst of requests for the time",
  "lying read signer",
  "flood of read questions",
];

/** The expected events that never occurred in the runs with applications. */
export function missingInApplications({ counts, faults }: Tally): readonly string[] {
  return [
    ...APPLICATION_COUNTS.filter((name) => (counts[name] ?? 0) === 0),
    ...APPLICATION_FAULTS.filter((kind) => (faults[kind] ?? 0) === 0),
  ];
}

/** The same for plans with changes. */
const CHANGE_COUNTS = [
  "handovers",
  "skipped requests",
  "learners that joined",
  "learners that were members",
  "leavers",
  "sleepers",
  "sleeping clients",
  "refused proposals",
  "refused handovers",
];

/** The expected events that never occurred in the runs with changes. */
function missingInChanges({ counts }: Tally): readonly string[] {
  return CHANGE_COUNTS.filter((name) => (counts[name] ?? 0) === 0);
}

/** The same for plans with connections. */
const CONNECTION_FAULTS = [
  "new connection",
  "shared key",
  "false greeting",
  "false refusal",
  "replayed reply",
  "replayed request",
  "swapped reply",
];

/** The expected events that never occurred in the runs with connections. */
export function missingInConnections({ counts, faults }: Tally): readonly string[] {
  const missing = CONNECTION_FAULTS.filter((kind) => (faults[kind] ?? 0) === 0);
  return (counts["evicted sessions"] ?? 0) === 0 ? [...missing, "evicted sessions"] : missing;
}

/** The expected events that never occurred in a campaign. */
export function missingIn({ seeds, tally }: CampaignResult): readonly string[] {
  if (seeds < SEEDS_MIN) return [];
  if (tally.get("runs with users") > 0) return missingInUsers(tally);
  if (tally.get("runs with background work") > 0) return missingInBackground(tally);
  if (tally.get("runs with callers") > 0) return missingInCallers(tally);
  return missingInPlans(seeds, tally);
}

function missingInPlans(seeds: number, tally: CampaignResult["tally"]): readonly string[] {
  const { counts, faults } = tally;
  const hasIntruder = (faults["intruder: no approvals"] ?? 0) > 0;
  const hasThinLinks = tally.get("runs with thin links") > 0;
  const isLightened = hasThinLinks || tally.get("runs with changes") + tally.get("runs with connections") > 0;
  // Plans with an intruder evict no clients.
  const wanted = COUNTS.filter((name) => !hasIntruder || name !== "evicted clients");
  if (counts["runs without primaries"] !== seeds) wanted.push("view changes");
  if (hasThinLinks) wanted.push("bursts served in time");
  if ((faults["subsystem lost"] ?? 0) > 0) wanted.push("re-admissions");
  return [
    ...wanted.filter((name) => (counts[name] ?? 0) === 0),
    ...FAULTS.filter((kind) => (faults[kind] ?? 0) === 0),
    ...(tally.get("runs with applications") === seeds ? missingInApplications(tally) : []),
    ...(tally.get("runs with connections") > 0 ? missingInConnections(tally) : []),
    ...(tally.get("runs with changes") > 0 ? missingInChanges(tally) : []),
    ...(isLightened ? [] : CLIENT_FAULTS.filter((kind) => (faults[kind] ?? 0) === 0)),
  ];
}

const LIVE_COUNTS = [
  "live results: pushed",
  "live results: read as a fallback",
  "audiences: shared",
  "audiences: personal",
];
const CALLER_COUNTS = [
  "judged writes",
  "judged reads",
  "judged events",
  "judged reports of progress",
  "ranges of several pages",
  "refused puts",
  "epochs that callers entered",
  "reads without a slot",
  "view changes",
  ...LIVE_COUNTS,
  "live results: without pushes",
];
const CALLER_FAULTS = [
  "crash",
  "partition",
  "caller cut off",
  "swapped reply",
  "read: changed answer",
  "false push",
  "lying gateway",
];

/** What a campaign with callers should have seen, and has not. */
export function missingInCallers({ counts, faults }: Tally): readonly string[] {
  return [...CALLER_COUNTS.filter((name) => !counts[name]), ...CALLER_FAULTS.filter((kind) => !faults[kind])];
}

const USER_COUNTS = [
  ...["expiry", "revocation", "replacement", "an epoch"].map((cause) => `keys ended by ${cause}`),
  ...["accepted", "expired", "revoked", "bad-signature"].map((verdict) => `certificates: ${verdict}`),
  ...[
    "commands of users",
    "renewals by the library",
    "replays after a deletion",
    "judged reads",
    "state transfers",
  ],
  ...LIVE_COUNTS,
];
const USER_FAULTS = ["crash", "wrong clock", "lying clock", "user's old request in a batch"];

/** What a campaign with users should have seen, and has not. */
export function missingInUsers({ counts, faults }: Tally): readonly string[] {
  return [...USER_COUNTS.filter((name) => !counts[name]), ...USER_FAULTS.filter((kind) => !faults[kind])];
}

const BACKGROUND_COUNTS = [
  ...["finished jobs", "cancelled jobs", "repeated entries", "writes while a job is under way"],
  ...["occurrences in time", "occurrences that were made up"],
  ...["messages that arrived once", "messages that arrived again"],
  ...["state transfers", "epochs that callers entered", "upgrades of the service"],
];
const BACKGROUND_FAULTS = ["crash", "lying clock", "lost acknowledgement", "repeated acknowledgement"];

/** What a campaign with background work should have seen, and has not. */
export function missingInBackground({ counts, faults }: Tally): readonly string[] {
  return [
    ...BACKGROUND_COUNTS.filter((name) => !counts[name]),
    ...BACKGROUND_FAULTS.filter((kind) => !faults[kind]),
  ];
}
