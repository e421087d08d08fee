import { setTimeout } from "node:timers/promises";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { memberOf } from "@destiny/node/genesis/epoch";
import type { GenesisReplica } from "@destiny/node/genesis/genesis";
import { disagreementRemarksOf } from "@destiny/node/live/disagreement-remarks";
import { divergences } from "@destiny/node/live/divergences";
import { epochNumberOf } from "@destiny/node/live/epoch-of-status";
import type { StatusReport } from "@destiny/node/observability/status-report";
import type { ClusterMachines } from "../local/cluster-machines.ts";
import { fetchStatus, statusAddressOf } from "../local/fetch-status.ts";

const POLL_MILLIS = 200;
/** The time between two lines that say what a migration waits for. */
const REMIND_MILLIS = 30_000;

/** What the replicas are waited for with. */
export interface Waiting {
  readonly machines: ClusterMachines;
  readonly log: (line: string) => void;
  readonly signal: AbortSignal;
}

/** Says what a replica still lacks, as in "replica 2 …"; null if it lacks nothing. */
type Lack = (status: StatusReport) => string | null;

/** Waits until all members serve in the newest epoch and have executed what one of them had. Returns their statuses. */
export async function awaitSameSlot(waiting: Waiting): Promise<StatusReport[]> {
  const slot = Math.max(...(await awaitReplicas(waiting, () => null)).map(({ executed }) => executed));
  return awaitReplicas(waiting, ({ executed }) => (executed < slot ? `has not executed slot ${slot}` : null));
}

/** Waits until all members serve in the newest epoch and lack nothing. Rejects if they disagree. */
export async function awaitReplicas(
  { machines, log, signal }: Waiting,
  lackOf: Lack,
): Promise<StatusReport[]> {
  let remindAt = performance.now() + REMIND_MILLIS;
  for (;;) {
    const { replicas, epoch = 0 } = machines.current();
    const statuses = await Promise.all(replicas.map(statusOf));
    const [disagreement] = [...disagreementRemarksOf(statuses), ...divergences(statuses)];
    if (disagreement !== undefined) throw new Error(`the replicas of the copy disagree: ${disagreement}`);
    const lacks = replicas.flatMap((replica) => {
      const status = statuses[replica.id] ?? null;
      const lack = status === null ? "does not answer" : (lackOfEpoch(status, epoch) ?? lackOf(status));
      return lack === null ? [] : `replica ${memberOf(replica)} ${lack}`;
    });
    if (lacks.length === 0) return statuses.filter((each) => each !== null);
    if (performance.now() >= remindAt) {
      log(`waiting: ${lacks.join("; ")}`);
      remindAt = performance.now() + REMIND_MILLIS;
    }
    await setTimeout(POLL_MILLIS);
    signal.throwIfAborted();
  }
}

function lackOfEpoch(status: StatusReport, epoch: number): string | null {
  if (epochNumberOf(status) !== epoch) return `is in epoch ${epochNumberOf(status)}`;
  return status.role === "fetching" || status.transfer !== null ? "fetches the state" : null;
}

function statusOf(replica: GenesisReplica): Promise<StatusReport | null> {
  const address = statusAddressOf(replica);
  if (address !== null) return fetchStatus(address).catch(() => null);
  throw new ConfigurationError(
    `replica ${memberOf(replica)} has no status listener: give it one in replica.json ("listen": {"status": …}) and in genesis.json ("status")`,
  );
}
