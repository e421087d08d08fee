import type { ReplicaId } from "@destiny/core/kernel/ids";
import type { InstanceStatus } from "@destiny/core/ordering/orderer";
import type { StatusReport } from "../observability/status-report.ts";
import { attachmentWarningsOf } from "./attachment-warnings.ts";
import { backgroundRemarksOf } from "./background-remarks.ts";
import { conversionRemarksOf } from "./conversion-remarks.ts";
import { disagreementRemarksOf, NO_QUORUM_REMEDY, stoppedBeyondQuorum } from "./disagreement-remarks.ts";
import { divergences } from "./divergences.ts";
import { epochNumberOf, isGuest, memberAt } from "./epoch-of-status.ts";
import { importWarningsOf } from "./import-warnings.ts";
import type { ClusterFacts, ProcessReport } from "./live-report.ts";
import { type Obstacle, obstaclesOf, SILENT_SECONDS } from "./obstacles.ts";
import { quotaWarningsOf } from "./quota-warnings.ts";
import { timeWarningsOf } from "./time-warnings.ts";
import { formatDuration, formatReplicaNames } from "./wording.ts";
import { workWarningsOf } from "./work-warnings.ts";

/**
 * A replica's condition: participating, recovering by itself, running but unable to execute, or unreachable.
 */
export type Condition = "working" | "recovering" | "blocked" | "away";

/** The state of one replica, derived from its process, its own status or its peers' statuses. */
export interface ReplicaView {
  /** The position in the epoch. */
  readonly id: ReplicaId;
  /** The number by which operators know the replica. */
  readonly member: number;
  readonly condition: Condition;
  /** The condition as text, such as "killed 4 s ago". */
  readonly state: string;
  readonly executed: number | null;
  readonly stable: number | null;
  /** The replica's own status; null if the replica was not asked or did not answer. */
  readonly status: StatusReport | null;
  readonly process: ProcessReport | null;
  /** Whether the replica is the primary of the ordering instance. */
  readonly orders: boolean;
  /** Whether the replica currently coordinates clients' commands. */
  readonly coordinates: boolean;
}

/** A sentence about the cluster's health, with its severity. */
export interface Remark {
  readonly level: "good" | "notice" | "bad";
  readonly text: string;
}

/** A summary of a cluster's state for display. */
export interface ClusterView {
  readonly replicas: readonly ReplicaView[];
  /** Status of the ordering instance; null if the protocol has none or no replica has reported. */
  readonly order: InstanceStatus | null;
  /** The instances as reported by the replica that has executed the most slots, unless it has left a view alone. */
  readonly instances: readonly InstanceStatus[];
  /** The first remark says whether the cluster executes commands. */
  readonly remarks: readonly Remark[];
}

/**
 * The input of {@link clusterView}: the statuses of the replicas that answered, and their process states if
 * they run locally.
 */
export interface ClusterReports {
  /** Without `epoch`, the newest epoch among the statuses counts. */
  readonly cluster: Pick<ClusterFacts, "n" | "f" | "quorum" | "epoch">;
  readonly statuses: readonly StatusReport[];
  readonly processes: readonly ProcessReport[] | null;
  /** Milliseconds since 1970. */
  readonly at: number;
  /** The epoch that the replicas are entering, if the observer has just seen a sign of it. */
  readonly beginningEpoch?: number | undefined;
}

/**
 * Combines the replicas' reports about themselves and their peers into one assessment, which `/readyz`,
 * `destiny status` and the live page all use.
 */
export function clusterView(all: ClusterReports): ClusterView {
  // Only the statuses of one epoch are combined, because they name replicas by position, and positions differ
  // between epochs.
  const members = all.statuses.filter((status) => !isGuest(status));
  const [newest] = members
    .filter((each) => epochNumberOf(each) > 0)
    .sort((a, b) => epochNumberOf(b) - epochNumberOf(a));
  const cluster = all.cluster.epoch === undefined ? (newest ?? all.cluster) : all.cluster;
  const statuses = members.filter((status) => epochNumberOf(status) === epochNumberOf(cluster));
  const known = {
    ...all,
    cluster,
    statuses,
    elsewhere: members.filter((status) => !statuses.includes(status)),
  };
  const [furthest] = statuses
    .filter(({ role, disagreement }) => role !== "fetching" && !disagreement)
    .sort((a, b) => b.executed - a.executed);
  const instances = (furthest?.instances ?? []).map((own, index) =>
    own.active
      ? own
      : (servedByQuorum(
          statuses.flatMap((each) => each.instances[index] ?? []),
          cluster.quorum,
        ) ?? own),
  );
  const order = orderOf(statuses, cluster);
  const replicas = Array.from({ length: cluster.n }, (_, id) => replicaView(id, known, { instances, order }));
  const remarks = remarksOn({ cluster, statuses, replicas, instances, order });
  const stopped = disagreementRemarksOf(members).map(noticeRemark);
  const view = { replicas, order, instances, remarks: [...remarks, ...stopped] };
  return all.beginningEpoch === undefined ? view : whileEpochBegins(view, all.beginningEpoch, cluster);
}

/**
 * The replicas enter an epoch one by one, and link anew. If enough of them run, the quorum that is missing meanwhile is
 * no failure.
 */
function whileEpochBegins(
  view: ClusterView,
  epoch: number,
  { quorum }: ClusterReports["cluster"],
): ClusterView {
  const { replicas } = view;
  const runs = ({ process }: ReplicaView): boolean => (process?.state ?? "running") === "running";
  if (replicas.filter((replica) => votes(replica)).length >= quorum) return view;
  if (replicas.filter(runs).length < quorum || replicas.some(({ status }) => status?.disagreement))
    return view;
  const entering: State = { condition: "recovering", state: `entering epoch ${epoch}` };
  return {
    ...view,
    replicas: replicas.map((replica) => (runs(replica) ? { ...replica, ...entering } : replica)),
    remarks: [noticeRemark(`The cluster changes to epoch ${epoch}. Commands wait until it has begun.`)],
  };
}

/**
 * Returns the reasons why a replica is not ready: its own obstacles, or else the cluster-wide failures that
 * its status shows. Empty if the replica is ready.
 */
export function unreadinessOf(status: StatusReport): readonly string[] {
  const own = obstaclesOf(status).map(({ reason }) => reason);
  if (own.length > 0) return own;
  return failuresOf(clusterView({ cluster: status, statuses: [status], processes: null, at: 0 }));
}

/** Why the cluster cannot execute commands, or is about to stop; empty if commands execute. */
export function failuresOf({ remarks }: ClusterView): readonly string[] {
  return remarks.filter(({ level }) => level === "bad").map(({ text }) => text);
}

/**
 * Returns the ordering instance's status in the view that a quorum serves, or else in the highest reported view.
 * The ordering instance has index n, or is the only instance.
 */
function orderOf(
  statuses: readonly StatusReport[],
  { n, quorum }: ClusterReports["cluster"],
): InstanceStatus | null {
  const seen = statuses.flatMap(({ instances }) => instances[instances.length === 1 ? 0 : n] ?? []);
  const [highest] = seen.toSorted((a, b) => b.view - a.view || Number(b.active) - Number(a.active));
  return servedByQuorum(seen, quorum) ?? highest ?? null;
}

/**
 * One of the reports of a view in which a quorum is active. A replica that has left that view alone, for example
 * just before all replicas stopped, waits for the next view change, while the others go on.
 */
function servedByQuorum(reports: readonly InstanceStatus[], quorum: number): InstanceStatus | undefined {
  const active = reports.filter((report) => report.active);
  return active.find(({ view }) => active.filter((other) => other.view === view).length >= quorum);
}

function replicaView(
  id: ReplicaId,
  known: ClusterReports & { readonly elsewhere: readonly StatusReport[] },
  { instances, order }: Pick<ClusterView, "instances" | "order">,
): ReplicaView {
  const status = known.statuses.find(({ replica }) => replica === id) ?? null;
  const member = memberAt(known.cluster, id);
  const process = known.processes?.find(({ replica }) => replica === member) ?? null;
  const said = known.statuses.flatMap(({ peers }) => peers.filter(({ replica }) => replica === id));
  const most = (values: readonly (number | null)[]): number | null =>
    values.reduce((a, b) => (a === null || (b !== null && b > a) ? b : a), null);
  const own = instances.length > 1 ? instances[id] : order;
  return {
    id,
    member,
    ...(stateOfProcess(process, known.at) ??
      stateFromOwnStatus(status) ??
      stateInOtherEpoch(known.elsewhere.find((each) => each.member === member)) ??
      stateByDigest(id, known.statuses) ??
      stateByPeers(said, process !== null)),
    executed: status?.executed ?? most(said.map(({ executed }) => executed)),
    stable: status?.stable ?? most(said.map(({ stable }) => stable)),
    status,
    process,
    orders: order?.primary === id,
    coordinates: own?.primary === id && own.active,
  };
}

type State = Pick<ReplicaView, "condition" | "state">;

function stateOfProcess(process: ProcessReport | null, at: number): State | null {
  if (process === null || process.state === "running") return null;
  if (process.state === "starting") return { condition: "recovering", state: "starting" };
  const since = Math.max(0, Math.round((at - process.since) / 1_000));
  const state =
    process.state === "frozen"
      ? `frozen for ${formatDuration(since)}`
      : `${process.state} ${formatDuration(since)} ago`;
  return { condition: "away", state };
}

function stateFromOwnStatus(status: StatusReport | null): State | null {
  if (status === null) return null;
  if (status.disagreement) return { condition: "away", state: "stopped by a disagreement" };
  const [obstacle] = obstaclesOf(status);
  if (obstacle === undefined) return { condition: "working", state: "working" };
  return {
    condition: BLOCKING_OBSTACLES.has(obstacle.kind) ? "blocked" : "recovering",
    state: obstacle.state,
  };
}

function stateInOtherEpoch(status: StatusReport | undefined): State | null {
  if (status?.disagreement) return stateFromOwnStatus(status);
  return status === undefined
    ? null
    : { condition: "recovering", state: `in epoch ${epochNumberOf(status)}` };
}

/** Obstacles that the replica cannot overcome by catching up. */
const BLOCKING_OBSTACLES: ReadonlySet<Obstacle["kind"]> = new Set(["disagreement", "no-quorum", "stalled"]);

function hasObstacle(status: StatusReport, kind: Obstacle["kind"]): boolean {
  return obstaclesOf(status).some((obstacle) => obstacle.kind === kind);
}

/**
 * The state of a replica that has given no status: "state differs" if another replica is stopped by a
 * disagreement and names this one as differing; otherwise null.
 */
function stateByDigest(id: ReplicaId, statuses: readonly StatusReport[]): State | null {
  const differs = statuses.some(
    (status) => hasObstacle(status, "disagreement") && status.progress?.differingPeers.includes(id),
  );
  return differs ? { condition: "blocked", state: "state differs" } : null;
}

/**
 * Derives a replica's state from its peers' reports. `asked` means that the replica's process runs locally
 * and did not answer a status request.
 */
function stateByPeers(said: readonly StatusReport["peers"][number][], asked: boolean): State {
  const silent = Math.min(...said.map(({ silentSeconds }) => silentSeconds));
  if (silent >= SILENT_SECONDS && Number.isFinite(silent)) {
    return { condition: "away", state: `silent for ${formatDuration(silent)}` };
  }
  if (said.some(({ linked }) => linked)) return { condition: "working", state: "working" };
  return { condition: "away", state: asked ? "not answering" : "not linked" };
}

type RemarkInput = Omit<ClusterView, "remarks"> & Pick<ClusterReports, "cluster" | "statuses">;

function remarksOn(sight: RemarkInput): readonly Remark[] {
  const { replicas, statuses } = sight;
  const stopped = stoppedBeyondQuorum(statuses);
  if (stopped.length > 0) {
    const names = formatReplicaNames(stopped).toLowerCase();
    return [{ level: "bad", text: `No quorum: a disagreement has stopped ${names}. ${NO_QUORUM_REMEDY}` }];
  }
  const failures = [describeDisagreement(statuses), describeMissingQuorum(sight) ?? describeStall(statuses)];
  const bad = failures.flatMap((text): Remark[] => (text === null ? [] : [{ level: "bad", text }]));
  if (bad.length > 0) return bad;
  const hindered = replicas.filter(({ condition }) => condition === "recovering" || condition === "blocked");
  return [
    progressRemark(sight),
    ...backgroundRemarksOf(statuses).map(noticeRemark),
    ...hindered.map(({ member, state }) =>
      noticeRemark(`Replica ${member} ${state.startsWith("hears") ? "" : "is "}${state}.`),
    ),
    ...importWarningsOf(statuses).map(noticeRemark),
    ...timeWarningsOf(statuses).map(noticeRemark),
    ...quotaWarningsOf(statuses).map(noticeRemark),
    ...attachmentWarningsOf(statuses).map(noticeRemark),
    ...workWarningsOf(statuses).map(noticeRemark),
    ...conversionRemarksOf(statuses).map(noticeRemark),
    ...pendingChangeRemarks(statuses),
    ...complaintRemarks(sight),
    ...absentCoordinatorRemarks(sight),
  ];
}

function describeDisagreement(statuses: readonly StatusReport[]): string | null {
  const agreed = Math.max(0, ...statuses.map(({ stable }) => stable));
  const [first] = divergences(statuses);
  if (first === undefined && !statuses.some((status) => hasObstacle(status, "disagreement"))) return null;
  const finding = first ?? `no checkpoint after slot ${agreed} can become stable`;
  return `The replicas disagree: ${finding}. ${NO_QUORUM_REMEDY}`;
}

/** Obstacles despite which a replica votes. The other remarks say if its votes decide nothing. */
const VOTING_OBSTACLES: ReadonlySet<Obstacle["kind"]> = new Set(["disagreement", "stalled", "lag"]);
/** Obstacles that end as soon as the replica hears enough peers. */
const ISOLATING_OBSTACLES: ReadonlySet<Obstacle["kind"]> = new Set(["no-quorum", "few-peers"]);

/** Whether a replica counts towards a quorum, if obstacles of the `ignored` kinds are left aside. */
function votes(
  { condition, status, process }: ReplicaView,
  ignored?: ReadonlySet<Obstacle["kind"]>,
): boolean {
  if (condition === "away" || process?.state === "starting") return false;
  if (status === null) return condition !== "recovering";
  return obstaclesOf(status).every(({ kind }) => VOTING_OBSTACLES.has(kind) || ignored?.has(kind));
}

/** A sentence that says that too few replicas can vote; null if there is a quorum. */
function describeMissingQuorum({ replicas, cluster: { n, quorum } }: RemarkInput): string | null {
  if (replicas.filter((replica) => votes(replica)).length >= quorum) return null;
  const voting = replicas.filter((replica) => votes(replica, ISOLATING_OBSTACLES));
  if (voting.length >= quorum) {
    return `No quorum: fewer than ${quorum} of ${n} replicas reach each other. Commands wait until they do. Nothing is lost.`;
  }
  const missing = quorum - voting.length;
  return `No quorum: ${voting.length} of ${n} replicas work, and it takes ${quorum}. Commands wait until ${missing} more ${missing === 1 ? "is" : "are"} back. Nothing is lost.`;
}

/**
 * A sentence that says that the cluster stands still; null if it does not. A stalled replica shows that only
 * if no other replica is known to be further.
 */
function describeStall(statuses: readonly StatusReport[]): string | null {
  const furthest = Math.max(...statuses.map(({ executed }) => executed));
  const stalled = statuses.find(
    (status) => hasObstacle(status, "stalled") && status.executed === furthest && (status.lag ?? 0) === 0,
  );
  if (stalled === undefined) return null;
  const time = formatDuration(stalled.progress?.stalledSeconds ?? 0);
  return `Commands wait at replica ${stalled.member}, and nothing has executed for ${time}. Read the logs of the replicas.`;
}

/** The remark on whether commands execute, for a cluster that has a quorum. */
function progressRemark(sight: RemarkInput): Remark {
  const { replicas, cluster } = sight;
  const { n, f, quorum } = cluster;
  const away = replicas.filter(({ condition }) => condition === "away");
  const voting = replicas.filter((replica) => votes(replica)).length;
  const absent = away.map(({ member, state }) => `Replica ${member} ${verbBefore(state)}${state}.`);
  const interruption = describeInterruption(sight, away);
  if (interruption !== null) return noticeRemark([...absent, interruption].join(" "));
  if (away.length > 0) {
    const spare = voting - quorum;
    const rest = spare > 0 ? `, and ${spare} more may fail.` : ". If one more fails, commands wait.";
    const others = voting + away.length === n ? `The other ${voting}` : `${voting} others`;
    return noticeRemark([...absent, `${others} go on${rest}`].join(" "));
  }
  if (replicas.some(({ condition }) => condition !== "working")) return noticeRemark("Commands go on.");
  return { level: "good", text: `All ${n} replicas work. Any ${f === 1 ? "one" : f} of them may fail.` };
}

/** Returns the verb that goes between "Replica N" and the state in a sentence. */
function verbBefore(state: string): string {
  if (state.startsWith("ended")) return "";
  if (state.startsWith("not")) return "is ";
  return state.endsWith("ago") ? "was " : "has been ";
}

/** Explains why commands wait although there is a quorum; null if commands execute. */
function describeInterruption(
  { replicas, order, instances, statuses, cluster }: RemarkInput,
  away: readonly ReplicaView[],
): string | null {
  if (order === null) {
    // Without an ordering instance, every round needs a contribution from each instance.
    const awaited = away.find(({ id }) => instances[id]?.primary === id);
    if (awaited === undefined) return null;
    return `Commands wait until another replica has taken over the instance of replica ${awaited.member}.`;
  }
  const { primary, active } = order;
  if (primary === null) return null;
  const { condition, member = primary } = replicas[primary] ?? {};
  if (condition === "away") {
    return `Replica ${member} ordered: commands wait until another has taken over.`;
  }
  if (active) return null;
  // The replicas that were not asked may still serve the earlier view.
  if (statuses.length < cluster.quorum) {
    const names = formatReplicaNames(statuses.map(({ member }) => member));
    return `${names} ${statuses.length === 1 ? "waits" : "wait"} for replica ${member} to take over the ordering.`;
  }
  return `Replica ${member} is taking over the ordering: commands wait until it has.`;
}

function pendingChangeRemarks(statuses: readonly StatusReport[]): Remark[] {
  const change = statuses.find((status) => status.change?.required)?.change;
  if (!change) return [];
  const unready = statuses.flatMap((status) =>
    status.change?.unready
      ? noticeRemark(`Replica ${status.member} is not ready: ${status.change.unready}.`)
      : [],
  );
  return [
    noticeRemark(`A change is pending: ${change.ready} of ${change.required} replicas are ready.`),
    ...unready,
  ];
}

function complaintRemarks({ order, cluster }: RemarkInput): Remark[] {
  if (order === null || order.primary === null || order.complainers.length === 0) return [];
  const complainers = order.complainers.map((id) => memberAt(cluster, id));
  const primary = memberAt(cluster, order.primary);
  return [
    noticeRemark(
      `${formatReplicaNames(complainers)} ${complainers.length === 1 ? "suspects" : "suspect"} replica ${primary}, which orders.`,
    ),
  ];
}

/**
 * Remarks on working replicas that do not coordinate. Other replicas are omitted, because their clients move
 * elsewhere anyway.
 */
function absentCoordinatorRemarks({ replicas, instances }: RemarkInput): Remark[] {
  if (instances.length === 1) return [];
  const idle = replicas.filter(({ condition, coordinates }) => condition === "working" && !coordinates);
  if (idle.length === 0) return [];
  const [its, is] = idle.length === 1 ? ["its", "is"] : ["their", "are"];
  const names = formatReplicaNames(idle.map(({ member }) => member));
  return [
    noticeRemark(
      `Others coordinate the clients of ${names.toLowerCase()} until ${its} instance ${is} reinstated.`,
    ),
  ];
}

function noticeRemark(text: string): Remark {
  return { level: "notice", text };
}
