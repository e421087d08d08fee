import { join } from "node:path";
import { statusAddressOf } from "@destiny/node/cluster/fetch-status";
import { CLUSTER_FILES } from "@destiny/node/configuration/cluster-files";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { readGenesis } from "@destiny/node/genesis/read-genesis";
import { failuresOf } from "@destiny/node/live/cluster-view";
import { divergences } from "@destiny/node/live/divergences";
import { obstaclesOf } from "@destiny/node/live/obstacles";
import type { StatusReport } from "@destiny/node/observability/status-report";
import { isThere } from "@destiny/system/files/read-text";
import { Command, Option } from "commander";
import { instanceTable } from "../cluster/instance-table.ts";
import { fetchStatuses } from "../cluster/statuses.ts";
import { viewOf } from "../cluster/view-of.ts";
import { shellWord } from "../output/command-name.ts";
import { Failure, UsageError } from "../output/failure.ts";
import { formatTable, printJson, printLine } from "../output/print.ts";
import { jsonOption } from "./options.ts";

const EXAMPLES = `
Example: destiny status --dir cluster

The first table has a line for each replica:
  state       "serving" if all is well; "awaiting admission" if its trusted signer
              lost its memory: it votes again once the others have admitted it;
              "not answering" if its peers have a link to it and it is silent
  executed    the last slot of the common order that it has executed
  stable      the newest checkpoint that enough replicas have confirmed
  checkpoint  its own newest one, and the start of its digest: replicas with the
              same slot must have the same digest
  lag         slots that it is behind its peers; unknown if it hears too few
  signer      end of its trusted signer's boot epoch, @ the configuration that
              admitted it: 0 is the one that the cluster started with
  crypto      "native", or "portable", which verifies signatures four times slower:
              run destiny build-native on that machine and restart the replica

The second table has a line for each instance, or one for each opinion on it:
  instance    O orders; D0 disseminates the commands that replica 0 coordinates
  state       "away": it coordinates nobody, and its clients go elsewhere until it
              is reinstated; "probation": its slots are ordered only once they are
              disseminated
  decided     the slot up to which everything in it is decided

Exit status 1 if commands cannot execute: too few replicas work, their states differ, or commands
have waited for 10 s while nothing has executed.`;

/** `destiny status`: how each replica is. */
export function statusCommand(): Command {
  return new Command("status")
    .description("how each replica is: running, behind, at odds with the others")
    .addOption(new Option("--dir <folder>", "the cluster's folder").env("DESTINY_DIR").makeOptionMandatory())
    .addOption(jsonOption())
    .addHelpText("after", EXAMPLES)
    .action(status);
}

async function status({ dir, json }: { readonly dir: string; readonly json?: true }): Promise<void> {
  const path = join(dir, CLUSTER_FILES.genesis);
  if (!isThere(path)) {
    throw new UsageError(`there is no cluster in ${dir}: to start one, destiny up --dir ${shellWord(dir)}`);
  }
  const genesis = readGenesis(path);
  const statuses = await fetchStatuses(genesis);
  const differences = divergences(statuses);
  const view = viewOf(genesis, statuses);
  const failures = failuresOf(view);
  const answering = statuses.filter((each) => each !== null).length;
  if (json) {
    const replicas = statuses.map((report, replica) =>
      report === null ? { replica, answers: false } : { answers: true, ...report },
    );
    printJson({ answering, divergences: differences, failures, replicas });
  } else
    printLine(`${tableOf(genesis, statuses)}${failures.length === 0 ? `\n\n${view.remarks[0]?.text}` : ""}`);
  if (genesis.replicas.every((replica) => statusAddressOf(replica) === null)) {
    throw new Failure(
      'no replica has a status listener: give each one in replica.json ("listen": {"status": …}) and in genesis.json ("status")',
    );
  }
  if (answering === 0) {
    throw new Failure(
      `no replica answers: start all on this machine with destiny up --dir ${shellWord(dir)}, or each on its own with destiny start. If they run, read their logs`,
    );
  }
  if (failures.length > 0) throw new Failure(failures.join(" "));
}

/** How each replica is, and under it how each instance is. */
function tableOf(genesis: Genesis, statuses: readonly (StatusReport | null)[]): string {
  const rows = statuses.map((report, id) => {
    if (report !== null) return rowOf(report);
    const replica = genesis.replicas[id];
    const why =
      replica !== undefined && statusAddressOf(replica) === null ? "no listener" : absenceOf(id, statuses);
    return [id, why, ...HEADINGS.slice(2).map(() => "-")];
  });
  const instances = instanceTable(statuses.filter((report) => report !== null));
  return `${formatTable(HEADINGS, rows)}\n\n${instances}`.trimEnd();
}

/** A process that is frozen, or is inside a service function that does not return, keeps its links open for some seconds. */
function absenceOf(id: number, statuses: readonly (StatusReport | null)[]): string {
  return statuses.some((report) => report?.links.includes(id)) ? "not answering" : "down";
}

const HEADINGS = [
  "id",
  "state",
  "executed",
  "stable",
  "checkpoint",
  "lag",
  "clients",
  "signer",
  "pid",
  "crypto",
];

function rowOf(report: StatusReport): (string | number)[] {
  const { replica, executed, stable, checkpoint, lag, clients, pid } = report;
  const digest = checkpoint.digest === null ? "-" : `${checkpoint.seq}:${checkpoint.digest.slice(0, 12)}`;
  const state = obstaclesOf(report)[0]?.state ?? "serving";
  return [
    replica,
    state,
    executed,
    stable,
    digest,
    lag ?? "unknown",
    clients,
    signerOf(report),
    pid,
    cryptoOf(report),
  ];
}

function cryptoOf({ nativeCode }: StatusReport): string {
  if (nativeCode === undefined) return "unknown";
  return nativeCode ? "native" : "portable";
}

/** The end of its boot epoch, and the configuration that admitted it: 0 is the genesis. */
function signerOf({ bootEpoch, admittedWith }: StatusReport): string {
  const epoch = bootEpoch.toString(16).padStart(12, "0").slice(-6);
  return `${epoch}@${admittedWith ?? "-"}`;
}
