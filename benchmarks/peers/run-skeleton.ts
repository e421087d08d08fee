import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createReplicaCertificate } from "@destiny/node/identity/certificates";
import { SkeletonClients } from "../skeleton/clients.ts";
import { type Plan, REPLICAS } from "../skeleton/common.ts";
import { measureLoad, type Result, type Workload } from "./workload.ts";

/** The skeleton has little code, which V8 has compiled after this time. */
const WARMUP_SECONDS_MAX = 6;

/** Measures a new cluster of the skeleton (../skeleton/main.ts). */
export async function runSkeleton(workload: Workload): Promise<Result> {
  const folder = mkdtempSync(join(tmpdir(), "destiny-skeleton-"));
  const children: ChildProcess[] = [];
  let clients: SkeletonClients | undefined;
  try {
    const [coordinator = 0] = await startServers(folder, workload, children);
    const latencies: number[] = [];
    clients = new SkeletonClients(coordinator, workload, (millis) => latencies.push(millis));
    const warmupSeconds = Math.min(workload.warmupSeconds, WARMUP_SECONDS_MAX);
    const pids = children.map(({ pid }) => pid ?? 0);
    return await measureLoad({ ...workload, warmupSeconds }, latencies, pids);
  } finally {
    clients?.close();
    for (const child of children) child.kill("SIGKILL");
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Starts the signers, then the backups, then the coordinator, and adds each to `children`. Returns the replicas' ports. */
async function startServers(folder: string, workload: Workload, children: ChildProcess[]): Promise<number[]> {
  const subject = { replica: 0, cluster: "skeleton", hosts: ["127.0.0.1"] };
  const { certPem: cert, keyPem: key } = await createReplicaCertificate(subject);
  const ports: number[] = [];
  for (const role of ["signer", "replica"] as const) {
    for (let id = REPLICAS - 1; id >= 0; id -= 1) {
      const child = fork(new URL("../skeleton/main.ts", import.meta.url));
      children.push(child);
      child.send({ ...workload, role, id, folder, ports, tls: { cert, key } } satisfies Plan);
      const [port] = await Promise.race([once(child, "message"), once(child, "exit")]);
      if (!child.connected) throw new Error(`the skeleton's ${role} ${id} did not start`);
      ports[id] = port as number;
    }
  }
  return ports;
}
