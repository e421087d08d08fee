import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type ClusterPlan, type InitialCluster, initCluster } from "@destiny/operator/init/init-cluster";

const made: string[] = [];

/** The cheapest cluster, for a test that needs no particular one. */
export const SMALL_CLUSTER = { protocol: "destiny", replicas: 3 } as const;

/** For tests whose clients draw their own keys, and read the history with them. */
export const OPEN_CLUSTER = { admission: "anyone", history: { readers: "clients" } } as const;

/** For tests: a small and open cluster in a temporary folder, which goes with the process. */
export function makeCluster(plan: Partial<ClusterPlan> = {}): Promise<InitialCluster> {
  const parent = mkdtempSync(join(tmpdir(), "destiny-cluster-"));
  if (made.length === 0) process.once("exit", removeAll);
  made.push(parent);
  const directory = join(parent, "cluster");
  const schemes = { commits: "multisig", replies: "threshold" } as const;
  return initCluster(
    { ...SMALL_CLUSTER, ...OPEN_CLUSTER, directory, basePort: 21_000, schemes, ...plan },
    () => undefined,
  );
}

function removeAll(): void {
  for (const folder of made) rmSync(folder, { recursive: true, force: true });
}
