import { join } from "node:path";
import { CLUSTER_FILES } from "@destiny/node/configuration/cluster-files";
import { memberOf } from "@destiny/node/genesis/epoch";
import { historyOf } from "@destiny/node/genesis/history-readers";
import { ownersIn } from "@destiny/node/genesis/key-list";
import { readGenesis } from "@destiny/node/genesis/read-genesis";
import { attachmentWarningsOf } from "@destiny/node/live/attachment-warnings";
import { backgroundRemarksOf, failureRemarksOf } from "@destiny/node/live/background-remarks";
import { backgroundTablesOf } from "@destiny/node/live/background-tables";
import { type ClusterView, failuresOf } from "@destiny/node/live/cluster-view";
import { conversionRemarksOf } from "@destiny/node/live/conversion-remarks";
import { disagreementRemarksOf } from "@destiny/node/live/disagreement-remarks";
import { divergences } from "@destiny/node/live/divergences";
import { epochNumberOf, isGuest } from "@destiny/node/live/epoch-of-status";
import { importWarningsOf } from "@destiny/node/live/import-warnings";
import { limitWarningsOf } from "@destiny/node/live/link-view";
import { obstaclesOf } from "@destiny/node/live/obstacles";
import { quotaWarningsOf } from "@destiny/node/live/quota-warnings";
import { timeWarningsOf } from "@destiny/node/live/time-warnings";
import { workWarningsOf } from "@destiny/node/live/work-warnings";
import { epochReportOf } from "@destiny/node/observability/epoch-facts";
import type { StatusReport } from "@destiny/node/observability/status-report";
import { nameReplicas } from "@destiny/operator/changes/change-error";
import { realmRemarksOf } from "@destiny/operator/changes/review/realm-remarks";
import { statusAddressOf } from "@destiny/operator/local/fetch-status";
import { queryRemarksOf } from "@destiny/runtime/realm/query-report";
import { formatBytes } from "@destiny/system/files/format-bytes";
import { isThere } from "@destiny/system/files/read-text";
import { Command } from "commander";
import { changeLinesOf, engineText, epochText, servicesText } from "../../cluster/epoch-text.ts";
import { type ClientOptions, descriptionPath, withClusterOptions } from "../../cluster/find-cluster.ts";
import { gateRemarksOf, namedGateOf } from "../../cluster/gate-facts.ts";
import { historyText } from "../../cluster/history-text.ts";
import { historyWarningsOf } from "../../cluster/history-warnings.ts";
import { instanceTable } from "../../cluster/instance-table.ts";
import { linkTable } from "../../cluster/link-table.ts";
import { liveQueryTable } from "../../cluster/live-query-table.ts";
import { organisationFactsOf } from "../../cluster/organisation-list.ts";
import { type PresentEpoch, presentEpoch } from "../../cluster/present-epoch.ts";
import { remoteEpoch } from "../../cluster/remote-epoch.ts";
import { type TrustFacts, trustFactsOf, trustText, trustWarningsOf } from "../../cluster/signer-facts.ts";
import { ownerTable, storageOf, storageTable } from "../../cluster/storage-table.ts";
import { viewOf } from "../../cluster/view-of.ts";
import { jsonOption } from "../../options/options.ts";
import { shellWord } from "../../output/command-name.ts";
import { Failure, UsageError } from "../../output/failure.ts";
import { formatTable, printJson, printLine } from "../../output/print.ts";
import { printable } from "../../output/user-text.ts";
import { issuerFactsOf, issuerTable } from "../../users/issuer-table.ts";

const EXAMPLES = `
Examples:
  destiny status --dir cluster
  destiny status --dir cluster --all       with all tables
  destiny status --connect client.json     needs no key; asks the client ports and the status ports

The first line names the scheduled commands and other background work that has failed, if there is any. The next says
whether commands execute, and how many more replicas may fail. Whatever needs attention follows: a
pending change with who is not ready and why, machines that join or leave, the move of the data after a raise,
conversions and indexes with their failed entries, links and processors at their limits, and warnings about clocks, the
quota, the disks, and a history that the replicas drop while no follower saves it.

The first table has a line for each replica:
  state       "serving" if all is well; "awaiting admission" if its trusted signer
              lost its memory: it votes again once the others have admitted it;
              "awaiting approval" if its new external signer lacks approvals;
              "disagrees" if it has stopped because its peers have other results;
              "not answering" if its peers have a link to it and it is silent;
              "no status" if it answers only at its client port
  executed    the last slot of the common order that it has executed
  stable      the newest checkpoint that enough replicas have confirmed
  checkpoint  its own newest one, and the start of its digest: replicas with the
              same slot must have the same digest
  lag         slots that it is behind its peers; unknown if it hears too few
  signer      end of its trusted signer's boot epoch, @ the configuration that
              admitted it: 0 is the one that the cluster started with
  crypto      "native", or "portable", which verifies signatures four times slower:
              run destiny build-native on that machine and restart the replica
  engine      its version of Destiny / the highest feature level of that version
  service     the versions of the service that its program has
  size        the size of the state, as it counts against the quota
  cache       the memory that its cache of the state takes / limits.cacheBytesMax
  hits        the share of accesses that found their page in memory, since the
              replica has started or the epoch has begun
  organisation  its owner, if the cluster records owners

With --all, a table has a line for each instance, or one for each opinion on it:
  instance    O orders; D0 disseminates the commands that replica 0 coordinates
  state       "away": it coordinates nobody, and its clients go elsewhere until it
              is reinstated; "probation": its slots are ordered only once they are
              disseminated
  decided     the slot up to which everything in it is decided

With --all or --links, a table shows the values and state that each replica sends
to its peers, and names what limits the throughput now:
  round trip  of a vote under the present load; for all peers, the longest
  rate        what the peers have recently acknowledged
  queue       the unacknowledged bytes, and the age of the oldest

With --all, or while a retention is 0, a table shows what the disks hold, and the limits in force, which destiny quota
changes. Its last four lines are files, each of the replica that has the most.
While a share is set, a further table shows what each client holds.

While clients have live queries, a further table has the ten with the most watchers.
A client watches at several replicas, and a line is of the one that has the most:
  results      the different results that the replica keeps current; each takes
               a run when its data changes
  runs         also those for single reads, since the replica has started or the
               epoch has begun
  personal by  what the query reads of its caller. Only watchers that agree in
               that and in the argument share a result

With issuers, a further table has a line for each organisation:
  certified keys  the valid keys that have connected
  replaced        whether the holder of the approved issuing key has replaced it

With external signers, a further table has a line for each signer:
  boot epoch  that of the admitted signer, for destiny signer approve --replaces
  tier        T0 is embedded, T2 external,
              T3 has its keys in memory only. The signer reports its own tier, which is no proof

Below the tables are what the cluster survives, who approves a new signer, who can read the history, and the epoch.

Exit status 1 if commands cannot execute: too few replicas work, their states differ, or commands
have waited for 10 s while nothing has executed. Also 1 if a replica disagrees.`;

/** `destiny status`: shows the state of each replica. */
export function statusCommand(): Command {
  const command = new Command("status").description(
    "show whether each replica runs, lags or disagrees with the others",
  );
  return withClusterOptions(command)
    .option("--all", "also show the instances, the links, the stored bytes and the auditors")
    .option("--links", "show the link between each two replicas")
    .addOption(jsonOption())
    .addHelpText("after", EXAMPLES)
    .action(status);
}

interface StatusOptions extends Pick<ClientOptions, "dir" | "connect"> {
  readonly json?: true;
  readonly all?: true;
  readonly links?: true;
}

function findEpoch(dir: string | undefined, options: StatusOptions): Promise<PresentEpoch> {
  if (dir === undefined) return remoteEpoch(descriptionPath(options));
  const genesis = join(dir, CLUSTER_FILES.genesis);
  const client = join(dir, CLUSTER_FILES.client);
  if (isThere(genesis)) return presentEpoch(dir, readGenesis(genesis));
  if (isThere(client)) return remoteEpoch(client);
  throw new UsageError(
    `there is no cluster in ${dir}: to start one, destiny up --dir ${shellWord(dir)}, with --program FILE for your own service`,
  );
}

async function status(options: StatusOptions, command: Command): Promise<void> {
  // A folder takes precedence over DESTINY_CONNECT.
  const dir = command.getOptionValueSource("connect") === "cli" ? undefined : options.dir;
  const found = await findEpoch(dir, options);
  const { genesis, statuses, change, guests } = found;
  const differences = divergences(statuses);
  const view = viewOf(genesis, statuses);
  const failures = [...failuresOf(view), ...disagreementRemarksOf(statuses).map(printable)];
  const answering = statuses.filter((each) => each !== null).length;
  const trust = trustFactsOf(genesis, statuses);
  if (options.json) {
    const epoch = epochReportOf(genesis);
    const replicas = statuses.map((report, replica) =>
      report === null
        ? { replica, member: epoch.members[replica], answers: false }
        : { answers: true, ...report, gate: namedGateOf(report, genesis.admission.names) },
    );
    const settings = { ...trust, history: historyOf(genesis), issuers: issuerFactsOf(found) };
    printJson({
      answering,
      divergences: differences,
      failures,
      replicas,
      epoch,
      change,
      guests,
      ...settings,
      organisations: organisationFactsOf(genesis),
    });
  } else printLine(textOf(found, view, trust, options));
  if (failuresOf(view).length > 0 || answering === 0) throwCause(found, dir);
  if (failures.length > 0) throw new Failure(failures.join(" "));
}

/** Begins with what an operator may have to act on, and ends with the cluster's lasting settings. */
function textOf(found: PresentEpoch, view: ClusterView, trust: TrustFacts, options: StatusOptions): string {
  const { genesis } = found;
  const limits = options.all || options.links ? [] : limitWarningsOf(presentReportsOf(found));
  const news = [
    ...failureRemarksOf(presentReportsOf(found)),
    verdictOf(found, view),
    ...backgroundRemarksOf(presentReportsOf(found)),
    ...trustWarningsOf(trust),
    ...changeLinesOf(found),
    ...limits,
    ...warningsOf(found),
  ];
  const settings = [trustText(genesis, trust), historyText(genesis, options.all === true), epochText(found)];
  const hint = options.all
    ? []
    : ["Add --all for the instances, the links, the stored bytes and the auditors."];
  return [news.join("\n"), ...tablesOf(found, options), settings.join("\n"), ...hint].join("\n\n");
}

/** Says whether commands execute. */
function verdictOf({ statuses, answeredAt }: PresentEpoch, view: ClusterView): string {
  if (answeredAt?.includes("client"))
    return "Some replicas answer only at their client port, so their state is unknown.";
  if (statuses.every((each) => each === null)) return "No replica has reported its state.";
  return printable(view.remarks[0]?.text ?? "");
}

function warningsOf({ genesis, statuses, firstSlot }: PresentEpoch): string[] {
  const reports = statuses.filter((each) => each !== null);
  return [
    ...realmRemarksOf(genesis, reports),
    ...queryRemarksOf(reports.map(({ queries }) => queries)).map(printable),
    ...importWarningsOf(reports),
    ...conversionRemarksOf(reports),
    ...gateRemarksOf(reports, genesis.admission.names).map(printable),
    ...timeWarningsOf(reports),
    ...quotaWarningsOf(reports),
    ...historyWarningsOf(genesis, firstSlot, reports),
    ...attachmentWarningsOf(reports),
    ...workWarningsOf(reports).map(printable),
  ];
}

/** Throws if the statuses are missing for a reason that the failures do not name. */
function throwCause({ genesis, statuses, answeredAt }: PresentEpoch, dir: string | undefined): void {
  if (genesis.replicas.every((replica) => statusAddressOf(replica) === null)) {
    throw new Failure(
      'no replica has a status listener: give each one in replica.json ("listen": {"status": …}) and in genesis.json ("status")',
    );
  }
  const hidden = genesis.replicas.filter(({ id }) => answeredAt?.[id] === "client").map(memberOf);
  if (hidden.length > 0) {
    throw new Failure(
      `the health of the cluster is unknown: this machine reaches only the client port of ${nameReplicas(hidden)}. Open the status port for this machine too`,
    );
  }
  if (statuses.some((each) => each !== null)) return;
  throw new Failure(
    `no replica answers: start each on its machine with destiny start, or a cluster on one machine with destiny up --dir ${dir === undefined ? "FOLDER" : shellWord(dir)}. If they have just been started, try again; otherwise read their logs`,
  );
}

/** The reports of the members that take part in the epoch. */
function presentReportsOf({ genesis, statuses }: PresentEpoch): StatusReport[] {
  return statuses
    .filter((report) => report !== null)
    .filter(
      (report) => epochNumberOf(report) === (genesis.epoch ?? 0) && !isGuest(report) && !report.disagreement,
    );
}

function tablesOf(found: PresentEpoch, { all, links }: StatusOptions): string[] {
  const present = presentReportsOf(found);
  // An operator who erases a value sets retentions to 0, and waits until the table shows no bytes.
  const isErasing = Object.values(storageOf(present)).some(({ limitBytes }) => limitBytes === 0);
  return [
    replicaTable(found, present),
    all ? instanceTable(present.filter(({ role }) => role !== "fetching")) : "",
    all || links ? linkTable(present, links === true) : "",
    all || isErasing ? storageTable(present) : "",
    ...backgroundTablesOf(present).map(({ headings, rows }) => formatTable(headings, rows)),
    liveQueryTable(present),
    ownerTable(present, found.genesis),
    issuerTable(found),
  ].filter((table) => table !== "");
}

function replicaTable(
  { genesis, statuses, answeredAt }: PresentEpoch,
  present: readonly StatusReport[],
): string {
  const members = genesis.replicas.toSorted((one, other) => memberOf(one) - memberOf(other));
  const rows = members.map((replica) => {
    const report = statuses[replica.id] ?? null;
    if (report !== null)
      return [memberOf(replica), stateOf(report, present.includes(report)), ...cellsOf(report)];
    const row = (why: string) => [memberOf(replica), why, ...HEADINGS.slice(2).map(() => "-")];
    const port = answeredAt?.[replica.id];
    if (port !== "none" && statusAddressOf(replica) === null) return row("no listener");
    return row(port === "client" ? "no status" : absenceOf(replica.id, present));
  });
  if (!genesis.organisations) return formatTable(HEADINGS, rows);
  const owners = ownersIn(genesis);
  return formatTable(
    [...HEADINGS, "organisation"],
    rows.map((row) => [...row, printable(owners.get(Number(row[0])) ?? "-")]),
  );
}

/**
 * Tells a hung replica from a dead one. A frozen process, or one stuck in a service function, keeps its links
 * for some seconds.
 */
function absenceOf(id: number, statuses: readonly StatusReport[]): string {
  return statuses.some((report) => report.links.includes(id)) ? "not answering" : "down";
}

const HEADINGS = [
  "id",
  "state",
  "executed",
  "stable",
  "checkpoint",
  "lag",
  "clients",
  "signer",
  "pid",
  "crypto",
  "engine",
  "service",
  "size",
  "cache",
  "hits",
];

function stateOf(report: StatusReport, isPresent: boolean): string {
  if (isPresent || report.disagreement) return obstaclesOf(report)[0]?.state ?? "serving";
  return report.role === "leaving" ? "leaving" : `in epoch ${epochNumberOf(report)}`;
}

function cellsOf(report: StatusReport): (string | number)[] {
  const { executed, stable, checkpoint, lag, clients, pid } = report;
  const digest = checkpoint.digest === null ? "-" : `${checkpoint.seq}:${checkpoint.digest.slice(0, 12)}`;
  return [
    executed,
    stable,
    digest,
    lag ?? "unknown",
    clients,
    signerOf(report),
    pid,
    cryptoOf(report),
    engineText(report.engine),
    servicesText(report.services),
    report.quota === undefined ? "-" : formatBytes(report.quota.bytes),
    ...cacheCellsOf(report),
  ];
}

function cacheCellsOf({ cache }: StatusReport): string[] {
  if (cache === undefined) return ["-", "-"];
  const hits = cache.hitRate === null ? "-" : `${Math.floor(1_000 * cache.hitRate) / 10}%`;
  return [`${formatBytes(cache.bytes)} / ${formatBytes(cache.limitBytes)}`, hits];
}

function cryptoOf({ nativeCode }: StatusReport): string {
  if (nativeCode === undefined) return "unknown";
  return nativeCode ? "native" : "portable";
}

/**
 * The last digits of the signer's boot epoch, and the configuration that admitted the signer (0 for the
 * genesis).
 */
function signerOf({ bootEpoch, admittedWith }: StatusReport): string {
  const epoch = bootEpoch.toString(16).padStart(12, "0").slice(-6);
  return `${epoch}@${admittedWith ?? "-"}`;
}
