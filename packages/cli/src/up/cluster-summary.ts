import { join } from "node:path";
import { KEY_VALUE } from "@destiny/core/key-value/key-value";
import { CLUSTER_FILES } from "@destiny/node/configuration/cluster-files";
import { memberOf } from "@destiny/node/genesis/epoch";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { describeSurvival } from "@destiny/node/genesis/survival";
import type { ProcessReport } from "@destiny/node/live/live-report";
import { urlOf } from "@destiny/operator/local/fetch-status";
import type { LocalCluster } from "@destiny/operator/local/local-cluster";
import type { Placement } from "@destiny/operator/local/placement";
import { shellWord } from "../output/command-name.ts";
import { formatTable } from "../output/print.ts";
import { printable } from "../output/user-text.ts";
import { regionsOf } from "../wan/regions.ts";
import { curlTargetsOf } from "./gateway-settings.ts";
import { LOCAL_ADVICE } from "./local-advice.ts";

/** Says whether the cluster goes on without a lost replica, and how to start that replica. */
export function describeRest(
  cluster: LocalCluster,
  processes: readonly ProcessReport[],
  lost: number,
  isWatched: boolean,
): string {
  const { n, f, quorum } = cluster.description.faults;
  // A process that is frozen or still starting does not vote.
  const size = processes.filter(({ state }) => state === "running").length;
  const again = isWatched
    ? "start it again on the page"
    : `start it again with: destiny start --config ${shellWord(cluster.replicaDirectory(lost))}`;
  if (size >= quorum) return `the other ${size} go on, as ${f} of ${n} may fail; ${again}`;
  return `${size} of ${n} are left, and nothing executes with fewer than ${quorum}; ${again}`;
}

/** The number of members that run here, or have their folders on other machines. */
export function membersLeft(cluster: LocalCluster): number {
  const elsewhere = cluster.genesis.replicas.filter((each) => cluster.machines.folderOf(each) === undefined);
  return cluster.processes.size + elsewhere.length;
}

/** The cluster for `--json`. */
export function describe(
  { directory, genesis, processes, description }: LocalCluster,
  placement?: Placement,
): object {
  const regions = regionsOf(genesis, placement);
  const replicas = genesis.replicas.map((replica) => {
    const { id, client, http } = replica;
    const address = `${client.host}:${client.port}`;
    return {
      id,
      member: memberOf(replica),
      client: address,
      http: http && urlOf(http),
      pid: processes.get(id)?.pid ?? null,
      region: regions?.[id],
    };
  });
  return {
    directory,
    protocol: genesis.protocol,
    f: description.faults.f,
    replicas,
    survives: describeSurvival(genesis),
  };
}

/** Names the protocol, and also the service unless it is the key-value store. */
function whatRuns({ protocol, service = KEY_VALUE }: Genesis): string {
  return service.name === KEY_VALUE.name ? protocol : `${service.name} ${service.version} over ${protocol}`;
}

/** The table of the members. */
export function membersOf(
  { directory, genesis, processes, description }: LocalCluster,
  placement?: Placement,
): string {
  const regions = regionsOf(genesis, placement);
  const rows = genesis.replicas.map((replica) => [
    memberOf(replica),
    `${replica.client.host}:${replica.client.port}`,
    replica.http === null ? "-" : urlOf(replica.http),
    processes.get(replica.id)?.pid ?? "-",
    ...(regions ? [printable(regions[replica.id] ?? "")] : []),
  ]);
  const { n, f } = description.faults;
  const heading = `${whatRuns(genesis)}: ${n} replicas of which ${f} may fail, in ${directory}`;
  const table = formatTable(["id", "clients", "HTTP", "pid", ...(regions ? ["region"] : [])], rows);
  return `${heading}\n\n${table}\n\n${describeSurvival(genesis)}\n${LOCAL_ADVICE}`;
}

/** What is printed once the cluster serves. */
export function tableOf(cluster: LocalCluster, page: string, placement?: Placement): string {
  const { directory } = cluster;
  const hints = [
    ...firstCallsOf(cluster),
    `  destiny data --dir ${shellWord(directory)}`,
    `  destiny status --dir ${shellWord(directory)}`,
  ];
  return [
    membersOf(cluster, placement),
    "",
    "Try:",
    ...hints,
    "",
    "Ctrl-C stops the cluster. Watch it in a browser, and kill replicas to see it go on:",
    "",
    `  ${page}`,
  ].join("\n");
}

function firstCallsOf(cluster: LocalCluster): string[] {
  const { directory, genesis } = cluster;
  const targets = curlTargetsOf(cluster);
  const first = targets[0];
  const last = targets.at(-1);
  if ((genesis.service ?? KEY_VALUE).name !== KEY_VALUE.name)
    return [
      ...(first ? [`  ${first.curl} ${first.url}/call/NAME -d JSON`] : []),
      `  destiny call NAME JSON --dir ${shellWord(directory)}`,
      `  a client of yours, with ${join(directory, CLUSTER_FILES.client)}`,
    ];
  if (first === undefined || last === undefined)
    return ["put a 1", "get a"].map((call) => `  destiny ${call} --dir ${shellWord(directory)}`);
  return [`  ${first.curl} -X PUT ${first.url}/kv/a -d 1`, `  ${last.curl} ${last.url}/kv/a`];
}
