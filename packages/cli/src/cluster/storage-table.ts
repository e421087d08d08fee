import { STRANGERS } from "@destiny/core/replica/state/quota/parties";
import { quoteName } from "@destiny/node/genesis/client-names";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { idOfOrganisation, organisationsById } from "@destiny/node/genesis/issuers";
import { ownersIn } from "@destiny/node/genesis/key-list";
import { newestQuotaOf } from "@destiny/node/live/quota-warnings";
import type { StatusReport } from "@destiny/node/observability/status-report";
import { formatBytes } from "@destiny/system/files/format-bytes";
import { formatTable } from "../output/print.ts";

const CONTENTS = {
  data: "keys or entries, indexes and leases",
  history: "etcd's old revisions",
  compacted: "compacted revisions, for watches under way",
  events: "for watches and event streams",
  replies: "for repeated requests",
  idempotency: "outcomes of calls with an idempotency key",
  other: "clients' records and scheduled commands",
  state: "the files of the replicated state, with free blocks",
  attachments: "the content of attachments",
  live: "the log that a restart reads",
  log: "the older log, for replicas that lag",
  audit: "the audit log, for followers",
};

type Storage = Record<string, { readonly bytes: number; readonly limitBytes: number | null }>;

/** Each kind of stored bytes with its limit. A kind of files is that of the replica with the most of it. */
export function storageOf(reports: readonly StatusReport[]): Storage {
  const storage: Storage = { ...newestQuotaOf(reports)?.storage };
  const { attachments } = reports.toSorted((one, other) => other.executed - one.executed)[0] ?? {};
  if (attachments !== undefined) storage["attachments"] = { bytes: attachments.bytes, limitBytes: null };
  for (const { disk } of reports) {
    for (const [kind, usage] of Object.entries(disk?.files ?? {}))
      if (usage.bytes >= (storage[kind]?.bytes ?? 0)) storage[kind] = usage;
  }
  return storage;
}

/** The table of {@link storageOf}; empty if no replica reports these sizes. */
export function storageTable(reports: readonly StatusReport[]): string {
  const storage = storageOf(reports);
  const rows = Object.entries(CONTENTS).flatMap(([kind, contents]) => {
    if (storage[kind] === undefined) return [];
    const { bytes, limitBytes } = storage[kind];
    return [[kind, formatBytes(bytes), limitBytes === null ? "-" : formatBytes(limitBytes), contents]];
  });
  return rows.length === 0 ? "" : formatTable(["stored", "used", "limit", "contents"], rows);
}

const OWNED = {
  data: "bytes",
  history: "historyBytes",
  events: "eventBytes",
  log: "logBytes",
  replies: "replyBytes",
  idempotency: "idempotencyBytes",
  share: "shareBytes",
} as const;

/** What each client holds; empty without shares. */
export function ownerTable(reports: readonly StatusReport[], genesis: Genesis): string {
  const quota = newestQuotaOf(reports);
  if (quota?.storage === undefined) return "";
  const text = (bytes?: number | null): string => (typeof bytes === "number" ? formatBytes(bytes) : "-");
  const rows = [...quota.shares, ...(quota.writers ?? [])].map((each) => [
    ownerName(each.id, genesis),
    // The entries of a client without a share have no owner.
    ...Object.values(OWNED).map((field) => text(field === "bytes" && !each.shareBytes ? null : each[field])),
  ]);
  return rows.length === 0 ? "" : formatTable(["client", ...Object.keys(OWNED)], rows);
}

const RESERVE_OF = { quota: "the quota", disks: "the disks", plain: "the plain state" };

/** What each party has stored in the reserve; empty while the data has not reached it. */
export function reserveTable(reports: readonly StatusReport[], genesis: Genesis): string {
  const reserve = newestQuotaOf(reports)?.reserve;
  if (reserve === undefined) return "";
  const names = new Map(
    [...ownersIn(genesis).values()].map((name) => [idOfOrganisation(name), quoteName(name)]),
  );
  names.set(idOfOrganisation(STRANGERS), "keys without a name");
  const rows = [
    ["all", reserve.takenBytes, reserve.bytes] as const,
    ...reserve.parties.map(({ id, bytes, limitBytes }) => [names.get(id) ?? id, bytes, limitBytes] as const),
  ];
  return formatTable(
    [`reserve of ${RESERVE_OF[reserve.of]}`, "used", "limit"],
    rows.map(([name, bytes, limitBytes]) => [name, formatBytes(bytes), formatBytes(limitBytes)]),
  );
}

/** The id of a client, or the name of the organisation that has this id. */
export function ownerName(id: string, { admission }: Genesis): string {
  const name = organisationsById(admission).get(id);
  return name === undefined ? id : `the users of ${quoteName(name)}`;
}
