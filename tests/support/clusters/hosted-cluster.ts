import { readFileSync, renameSync } from "node:fs";
import { join } from "node:path";
import { onTestFailed, onTestFinished } from "vitest";
import { Hosts } from "./hosts.ts";

/** Machines that are closed with the running test, which prints their output if it fails. */
export function openHosts(options: { users?: boolean } = {}): Hosts {
  const hosts = new Hosts(options);
  onTestFailed(() => void process.stderr.write(hosts.outputs));
  // Deleting the installed packages of many machines can take minutes.
  onTestFinished(() => hosts.close(), 600_000);
  return hosts;
}

/**
 * Creates a cluster in the administrator's folder `cluster`, moves the folder of replica K to `replica` on machine K, and starts all.
 * Returns the content of the first `client.json`.
 */
export async function foundCluster(
  hosts: Hosts,
  n: number,
  options: readonly string[],
  start: readonly string[] = [],
): Promise<object> {
  const where = ["--dir", "cluster", "--host-template", hosts.template, "--base-port", "7100"];
  await hosts.admin
    .destiny("init", "--replicas", String(n), "--protocol", "destiny", ...where, ...options)
    .end();
  const cluster = join(hosts.admin.folder, "cluster");
  await Promise.all(
    Array.from({ length: n }, (_, id) => {
      renameSync(join(cluster, `replica-${id}`), join(hosts.db(id).folder, "replica"));
      return hosts.db(id).start("replica", ...start);
    }),
  );
  return JSON.parse(readFileSync(join(cluster, "client.json"), "utf8"));
}
