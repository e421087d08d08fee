// npm run bench -- NAME [options]: builds the packages, and runs NAME/main.ts.
import { spawn, spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";

const MANY_CLIENTS = ["--max-semi-space-size=64"];

/** What each benchmark measures, and its options for Node. */
const BENCHMARKS = {
  applications: [
    "calls of services and order entry, compared with PostgreSQL or another build",
    MANY_CLIENTS,
  ],
  attachments: ["memory, limited links, restarts and checkpoints with attachments"],
  builds: ["the main loads of several benchmarks, compared with another build", MANY_CLIENTS],
  "catch-up": ["a replica that fetches a large state, with one thread and with more"],
  counts: ["the JavaScript calls, system calls and bytes of one command"],
  crypto: ["signatures and certificates"],
  engine: ["the simulator's queue of events"],
  execution: ["one replica's state machine without a cluster, alone or compared with another build"],
  fairness: ["one client's calls beside the most costly requests of another"],
  "first-results": ["many clients open the same live queries, and outlast a restart", MANY_CLIENTS],
  growth: ["the cost of a put in a store with ten times the keys", MANY_CLIENTS],
  jobs: ["interest on many positions by a job, compared with scheduled steps in another build"],
  links: ["protocols and etcd on limited links"],
  "links-model": ["the simulator, compared with the recorded runs on limited links"],
  live: ["many watchers of one list, compared with etcd"],
  mirror: ["the lag of a mirror in PostgreSQL beside order entry"],
  "node-versions": ["measures nothing: finds built-ins whose results differ between versions of Node"],
  pages: ["thousands of signed-in pages behind nginx", MANY_CLIENTS],
  peers: ["puts and gets, compared with etcd or another build"],
  prices: ["operations whose count of work does not match their time or memory"],
  sim: ["the speed at which a large cluster is simulated", ["--max-old-space-size=8000"]],
  state: ["memory, restarts and checkpoints with a large state"],
  tables: ["measures nothing: writes the tables of the README and the manual from the records"],
  upkeep: ["an import, a restart and an export, compared with another build"],
  workloads: ["Kubernetes, watches and reads, compared with etcd or another build"],
};

const pathOf = (file) => fileURLToPath(new URL(file, import.meta.url));
const [name = "--help", ...options] = process.argv.slice(2);

if (Object.hasOwn(BENCHMARKS, name)) {
  // The standard output is only the benchmark's, which may be JSON.
  for (const tool of ["compile", "bundle-signer"]) {
    const { status } = spawnSync(process.execPath, [pathOf(`../../tools/${tool}.mjs`)], {
      stdio: ["ignore", 2, 2],
    });
    if (status !== 0) process.exit(1);
  }
  const [, nodeOptions = []] = BENCHMARKS[name];
  const program = ["--import", pathOf("../../tools/typescript-sources.mjs"), pathOf(`${name}/main.ts`)];
  const child = spawn(process.execPath, [...nodeOptions, ...program, ...options], { stdio: "inherit" });
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => child.kill(signal));
  child.on("exit", (status) => process.exit(status ?? 1));
} else {
  const lines = Object.entries(BENCHMARKS).map(([each, [about]]) => `  ${each.padEnd(15)}${about}\n`);
  const usage = `Usage: npm run bench -- NAME [options]\n\n${lines.join("")}`;
  if (name === "--help" || name === "-h") process.stdout.write(usage);
  else {
    process.stderr.write(`error: no benchmark is named ${name}\n\n${usage}`);
    process.exitCode = 2;
  }
}
