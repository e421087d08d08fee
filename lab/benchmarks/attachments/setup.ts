// The files of a run are in its working directory.
import { randomBytes } from "node:crypto";
import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type ClusterPlan, initCluster } from "@destiny/operator/init/init-cluster";
import { LocalCluster } from "@destiny/operator/local/local-cluster";

export const PROGRAM: string = join(import.meta.dirname, "service.ts");
export const MAIN: string = join(import.meta.dirname, "../../../packages/cli/dist/main.js");

export interface Options {
  readonly megabytes: number;
  readonly mbit: number;
  readonly count: number;
}

/** Starts three replicas, which end with this process. */
export async function startCluster(
  directory: string,
  plan: Partial<ClusterPlan> = {},
): Promise<LocalCluster> {
  const made = await initCluster(
    { protocol: "destiny", replicas: 3, admission: "anyone", directory, ...plan },
    () => undefined,
  );
  const cluster = new LocalCluster(made.directory, { service: PROGRAM });
  await cluster.start();
  return cluster;
}

/** Returns the name of a new file. One buffer is used, so that this process has no garbage to reuse. */
export function writeContent(megabytes: number): string {
  const bytes = randomBytes(1e6);
  for (let left = megabytes; left > 0; left -= 1) appendFileSync("content", bytes);
  return "content";
}

export function randomIds(length: number): string[] {
  return Array.from({ length }, () => randomBytes(32).toString("hex"));
}

export async function until(what: string, holds: () => Promise<boolean>, pauseMillis = 200): Promise<void> {
  for (const end = performance.now() + 180_000; !(await holds().catch(() => false)); await sleep(pauseMillis))
    if (performance.now() > end) throw new Error(`waited in vain until ${what}`);
}
