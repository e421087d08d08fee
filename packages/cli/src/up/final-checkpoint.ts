import { setTimeout } from "node:timers/promises";
import type { Client } from "@destiny/client/calls/client";
import { openClient } from "@destiny/client/calls/open-client";
import { KEY_VALUE } from "@destiny/core/service/key-value";
import { encodeOperation, OperationKind } from "@destiny/core/service/operation";
import { divergences } from "@destiny/node/gateway/live/divergences";
import type { StatusReport } from "@destiny/node/observability/status-report";
import type { LocalCluster } from "@destiny/node/operator/local/local-cluster";
import { admittedKey } from "./admitted-key.ts";

/** A query that no service has. It fills a slot, changes nothing, and has the same result under any code. */
const FILLER = encodeOperation(OperationKind.Query, new Uint8Array(0));
/**
 * How many fillers are sent between two polls of the replicas. They are sent one by one, so that each takes a
 * slot.
 */
const FILLERS = 8;
const DEADLINE_MILLIS = 20_000;
const POLL_MILLIS = 20;

/**
 * Makes a stable checkpoint cover all commands before a cluster with a user's service stops. The next start
 * then executes no command again, so the service may be edited in between. Warns if no such checkpoint is
 * reached.
 */
export async function checkpointBeforeStop(
  cluster: LocalCluster,
  warn: (line: string) => void,
): Promise<void> {
  const { service, replicas } = cluster.genesis;
  if (service?.name === KEY_VALUE.name) return;
  // Replicas that disagree reach no stable checkpoint, and another start would not help.
  const [difference] = divergences(await statusesOf(cluster).catch(() => []));
  if (difference !== undefined) return warn(`destiny: ${difference}: see destiny roll-back --help`);
  const down = replicas.map(({ id }) => id).filter((id) => !cluster.processes.has(id));
  const advice = "start and stop the cluster once more before you edit the service";
  if (!(await reachCheckpoint(cluster))) warn(`destiny: no checkpoint covers the last commands: ${advice}`);
  else if (down.length > 0) warn(`destiny: replica ${down.join(", ")} missed the last checkpoint: ${advice}`);
}

/**
 * Fills slots until every running replica has a stable checkpoint that covers all commands. Returns whether
 * that happened in time.
 */
async function reachCheckpoint(cluster: LocalCluster): Promise<boolean> {
  if (cluster.processes.size < cluster.description.faults.quorum) return false;
  const signal = AbortSignal.timeout(DEADLINE_MILLIS);
  let client: Client | undefined;
  try {
    const target = Math.max(...(await statusesOf(cluster)).map(({ executed }) => executed));
    client = await openClient({
      cluster: cluster.description,
      ...admittedKey(cluster),
      awaitReplicas: false,
    });
    for (;;) {
      const statuses = await statusesOf(cluster);
      if (statuses.every(({ stable }) => stable >= target)) return true;
      const isTaken = statuses.some(({ checkpoint }) => checkpoint.seq >= target);
      if (isTaken) await setTimeout(POLL_MILLIS, undefined, { signal });
      else for (let sent = 0; sent < FILLERS; sent += 1) await client.submit(FILLER, { signal });
    }
  } catch {
    // The cluster stops anyway, and its next start checks what it replays.
    return false;
  } finally {
    await client?.close();
  }
}

function statusesOf(cluster: LocalCluster): Promise<StatusReport[]> {
  return Promise.all([...cluster.processes.keys()].map((id) => cluster.status(id)));
}
