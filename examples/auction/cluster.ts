// Founds the cluster with the command line, as the four organisations would.
import type { ChildProcess } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Programs } from "./programs.ts";

export const MEMBERS = ["Alder", "Birch", "Cedar", "Dogwood"];
export const BALANCE = 1000;
export const SERVICE = fileURLToPath(new URL("service.ts", import.meta.url));
export const CLIENT_JSON = "cluster/client.json";

interface Plan {
  readonly protocol: string;
  readonly revealSeconds: number;
  /** The web site whose page may use the gateways. */
  readonly origin: string;
}

/** Makes the keys and the cluster's files, and returns the addresses of the gateways. */
export async function found(
  programs: Programs,
  { protocol, revealSeconds, origin }: Plan,
): Promise<string[]> {
  const newKey = (name: string) => programs.destiny(["key", "new", `${name}.key`]);
  const keys = await Promise.all([...MEMBERS, "mirror", "auditor"].map(newKey));
  const members = MEMBERS.map((name, index) => ({ name, key: keys[index], balance: BALANCE }));
  writeFileSync(join(programs.folder, "founders.json"), JSON.stringify({ members, revealSeconds }, null, 2));
  writeFileSync(join(programs.folder, "clients.txt"), keys.join("\n"));
  await programs.destiny([
    ...["init", "--dir", "cluster", "--replicas", String(MEMBERS.length), "--protocol", protocol],
    ...["--program", SERVICE, "--with", "founders.json", "--clients", "clients.txt", "--origin", origin],
    ...["--auditor", "auditor.key"],
  ]);
  return MEMBERS.map((_, index) => {
    const settings = readFileSync(join(programs.folder, `cluster/replica-${index}/replica.json`), "utf8");
    const { host, port } = JSON.parse(settings).listen.http;
    return `http://${host}:${port}`;
  });
}

/** Starts one replica for each member. A replica prints a line when it serves. */
export function startReplicas(programs: Programs): Promise<ChildProcess[]> {
  const start = (name: string) =>
    new Promise<ChildProcess>((resolve, reject) => {
      const replica = programs.start(name, "destiny", ["start", "--config", `cluster/${name}`]);
      replica.stdout?.once("data", () => resolve(replica));
      replica.once("exit", () => reject(new Error(`${name} did not start: see ${name}.log`)));
    });
  return Promise.all(MEMBERS.map((_, index) => start(`replica-${index}`)));
}
