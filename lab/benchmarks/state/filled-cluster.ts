// A cluster on this machine with a large state.
import { note } from "@destiny/cli/output/print";
import type { Client } from "@destiny/client/calls/client";
import { encodePut } from "@destiny/core/key-value/plain-operations";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import type { LocalCluster } from "@destiny/operator/local/local-cluster";
import { memoryOf, writtenTo } from "./linux-counters.ts";

/** The size of the cluster. */
export const REPLICAS = 3;
/** The replica that is measured. */
export const OBSERVED = 2;
/** Requests under way while the cluster is filled, and under load. */
export const UNDER_WAY = 8;
/** Commands under one signature while the cluster is filled. */
const BUNDLE = 200;

/** Says after each tenth how fast it went, what a replica wrote for a key, and what memory it has. */
export async function fill(
  cluster: LocalCluster,
  client: Client,
  keys: number,
  valueBytes: number,
): Promise<void> {
  const tenth = Math.ceil(keys / 10);
  const folder = cluster.replicaDirectory(OBSERVED);
  let next = 0;
  let done = 0;
  let before = { time: performance.now(), written: writtenTo(folder) };
  const one = async (): Promise<void> => {
    while (next < keys) {
      const first = next;
      next += BUNDLE;
      const count = Math.min(BUNDLE, keys - first);
      await client.submit(Array.from({ length: count }, (_, i) => put(first + i, valueBytes, 1)));
      done += count;
      if (Math.floor(done / tenth) === Math.floor((done - count) / tenth)) continue;
      const now = { time: performance.now(), written: writtenTo(folder) };
      const rate = Math.round((1_000 * tenth) / (now.time - before.time));
      const kB = ((now.written - before.written) / REPLICAS / tenth / 1e3).toFixed(1);
      const { residentMB, peakMB } = memoryOf(pidOf(cluster));
      note(
        `${done} of ${keys} keys: ${rate}/s, ${kB} kB written per key, ${residentMB} MB, peak ${peakMB} MB`,
      );
      before = now;
    }
  };
  await Promise.all(Array.from({ length: UNDER_WAY }, one));
}

/** The name of the key with this number. */
export function nameOf(key: number): string {
  return `key/${key}`;
}

/** A put of a value whose bytes are all `fill`. */
export function put(key: number, valueBytes: number, fill: number): Uint8Array {
  return encodeOperation(
    OperationKind.Command,
    encodePut(nameOf(key), new Uint8Array(valueBytes).fill(fill)),
  );
}

/** The process id of a running replica. */
export function pidOf(cluster: LocalCluster, id = OBSERVED): number {
  const pid = cluster.processes.get(id)?.pid;
  if (pid === undefined) throw new Error("the replica does not run");
  return pid;
}
