import type { ReplicaId } from "@destiny/core/kernel/ids";
import type { StatusReport } from "../observability/status-report.ts";
import { describeDifference } from "./disagreement-remarks.ts";

/** Peers send something every second. A peer that has sent nothing for this long counts as away. */
export const SILENT_SECONDS = 3;
/**
 * A checkpoint that is not stable after this long counts as unconfirmed. Normally it becomes stable within
 * milliseconds.
 */
const UNCONFIRMED_SECONDS = 3;
/**
 * A replica counts as stalled if commands wait and nothing executes for this long, which is longer than a
 * view change takes.
 */
const STALLED_SECONDS = 10;
/** A replica that is this many slots behind is catching up, however long the checkpoint period is. */
const LAG_SLOTS_MAX = 64;

/** One reason why a replica does not serve commands. */
export interface Obstacle {
  readonly kind:
    | "stopped"
    | "disagreement"
    | "no-quorum"
    | "stalled"
    | "transfer"
    | "admission"
    | "few-peers"
    | "lag"
    | "unconfirmed";
  /** A few words for a table. */
  readonly state: string;
  /** A sentence for `/readyz`. */
  readonly reason: string;
}

const FETCHING_OBSTACLE: Obstacle = {
  kind: "transfer",
  state: "fetching the state",
  reason: "it fetches the state with which this epoch began",
};

const UNCONFIRMED_OBSTACLE: Obstacle = {
  kind: "unconfirmed",
  state: "possibly out of date",
  reason: "no quorum confirms that it is up to date",
};

/**
 * Why a replica does not serve commands, the most serious reason first; empty if the replica serves. A replica that
 * is not current never serves, even if no other check names the cause.
 */
export function obstaclesOf(status: StatusReport): readonly Obstacle[] {
  if (status.disagreement)
    return [{ kind: "stopped", state: "disagrees", reason: describeDifference(status.disagreement) }];
  // A machine that fetches the state executes nothing, so the other checks do not apply.
  if (status.role === "fetching") return [transferObstacle(status) ?? FETCHING_OBSTACLE];
  const found = [
    disagreementObstacle,
    quorumObstacle,
    transferObstacle,
    readmissionObstacle,
    stallObstacle,
    lagObstacle,
  ].flatMap((check) => check(status) ?? []);
  return found.length === 0 && status.current === false ? [UNCONFIRMED_OBSTACLE] : found;
}

function reachablePeers({ peers }: StatusReport): readonly ReplicaId[] {
  return peers
    .filter(({ linked, silentSeconds }) => linked && silentSeconds < SILENT_SECONDS)
    .map(({ replica }) => replica);
}

/**
 * The obstacle that the replicas' states differ. A faulty peer can send any digest, so differing digests
 * count only while too few other replicas are left to confirm a checkpoint.
 */
function disagreementObstacle(status: StatusReport): Obstacle | null {
  const { progress, quorum, stable } = status;
  if (progress === undefined || progress.unconfirmedSeconds < UNCONFIRMED_SECONDS) return null;
  const reachable = reachablePeers(status);
  const others = reachable.filter((peer) => !progress.differingPeers.includes(peer));
  if (others.length === reachable.length || others.length + 1 >= quorum) return null;
  const reason = `the replicas have different states, and no checkpoint after slot ${stable} can become stable`;
  return { kind: "disagreement", state: "state differs", reason };
}

function quorumObstacle(status: StatusReport): Obstacle | null {
  const reached = reachablePeers(status).length + 1;
  if (reached >= status.quorum) return null;
  const reason = `it reaches ${reached} of the ${status.quorum} replicas that a decision takes`;
  return { kind: "no-quorum", state: "hears too few peers", reason };
}

function transferObstacle(status: StatusReport): Obstacle | null {
  if (status.transfer === null) return null;
  const { seq, pages, pagesDone } = status.transfer;
  const state = pages === 0 ? "fetching the state" : `fetching the state: ${pagesDone} of ${pages} pages`;
  return { kind: "transfer", state, reason: `it fetches the state of slot ${seq} from its peers` };
}

function readmissionObstacle({ admittedWith, awaitedApproval }: StatusReport): Obstacle | null {
  if (admittedWith !== null) return null;
  if (awaitedApproval) {
    const reason = "its new signer awaits the administrators' approval";
    return { kind: "admission", state: "awaiting approval", reason };
  }
  return { kind: "admission", state: "awaiting admission", reason: "its trusted signer awaits admission" };
}

function stallObstacle({ progress }: StatusReport): Obstacle | null {
  if (progress === undefined || progress.stalledSeconds < STALLED_SECONDS) return null;
  const reason = `commands wait, and nothing has executed for ${progress.stalledSeconds} s`;
  return { kind: "stalled", state: "stalled", reason };
}

/**
 * The obstacle that the replica is behind. A small lag is normal, because peers report
 * slots that are still on their way here.
 */
function lagObstacle({ lag: slots, checkpointPeriod = LAG_SLOTS_MAX }: StatusReport): Obstacle | null {
  if (slots === null) {
    const reason = "it hears too few peers to know how far they are";
    return { kind: "few-peers", state: "hears too few peers", reason };
  }
  if (slots < Math.min(checkpointPeriod, LAG_SLOTS_MAX)) return null;
  return { kind: "lag", state: `catching up, ${slots} slots behind`, reason: `it is ${slots} slots behind` };
}
