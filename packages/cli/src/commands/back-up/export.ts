import { readdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { openClient } from "@destiny/client/calls/open-client";
import { RefusedError, UnlistedError } from "@destiny/client/client-errors";
import type { ClusterDescription } from "@destiny/client/cluster-description";
import { REPLICAS_MAX } from "@destiny/core/kernel/ids";
import { RefusalCode } from "@destiny/core/wire/clients/reply";
import { CLUSTER_FILES } from "@destiny/node/configuration/cluster-files";
import { refuseOlderFolder } from "@destiny/node/configuration/older-folder";
import { FILES, loadReplicaConfiguration } from "@destiny/node/configuration/replica-configuration";
import { readServiceMemory, rememberedProgram } from "@destiny/node/configuration/service-memory";
import { loadClusterProtocol } from "@destiny/node/protocols/cluster-protocol";
import { readSubmitterKey, unlistedSubmitterError } from "@destiny/operator/changes/cluster-folder";
import { readExportKey } from "@destiny/operator/export/administrator-key";
import {
  checkTarget,
  IncompleteExportError,
  type IncompleteTarget,
} from "@destiny/operator/export/export-file";
import type { ExportFacts } from "@destiny/operator/export/export-reader";
import { exportSurvivor } from "@destiny/operator/export/export-survivor";
import { fetchExport } from "@destiny/operator/export/fetch-export";
import { keepExports } from "@destiny/operator/export/keep-exports";
import { openService } from "@destiny/operator/export/open-service";
import { isThere } from "@destiny/system/files/read-text";
import { Command, Option } from "commander";
import {
  type ClientOptions,
  descriptionPath,
  findCluster,
  seedOf,
  withClusterOptions,
} from "../../cluster/find-cluster.ts";
import { factsOfExport, rowsOfExport, withProgress } from "../../export/describe-export.ts";
import { checkReplica, deadlineOption, jsonOption, whole } from "../../options/options.ts";
import { UsageError } from "../../output/failure.ts";
import { interruption } from "../../output/interruption.ts";
import { formatPairs, inMegabytes, note, printJson, printLine } from "../../output/print.ts";

const EXAMPLES = `
Examples:
  destiny export --dir cluster --out backup.destiny
  destiny export --connect client.json --key admin.key --out backup.destiny           from another machine
  destiny export --config replica-2 --out rescue.destiny                              from a stopped replica

An export of a running cluster holds everything that was acknowledged before the command began, and the cluster's certificate.
An export of a stopped replica holds all that this replica has executed, signed by that replica only; the folder stays unchanged. The file
is not encrypted. destiny verify checks it, and destiny init --from makes a new cluster of it.

Exit status 1 if attachments are lost. The export is still written, but takes the place of no whole one: with --keep, or if the file
exists, its name gets the ending .incomplete.`;

interface ExportOptions extends ClientOptions {
  readonly out: string;
  readonly keep?: number;
  readonly clientKey?: string;
  readonly replica?: number;
  readonly config?: string;
  readonly program?: string;
  readonly certified?: true;
  readonly json?: true;
}

/** `destiny export`: writes the whole state with its proof to one file. */
export function exportCommand(): Command {
  const command = new Command("export")
    .description(
      "write the whole state with its proof to a file, from a running cluster or a stopped replica",
    )
    .requiredOption(
      "--out <file>",
      "the file to write; an earlier export of this name is replaced at the end",
    )
    .addOption(keepOption());
  return withClusterOptions(command)
    .option(
      "--key <file>",
      `an administrator's or an auditor's key, or a replica.key if the cluster has no administrators (default: ${CLUSTER_FILES.adminKey} beside the description)`,
    )
    .option(
      "--client-key <file>",
      "key of a client that may submit (default: client.key beside client.json, or the administrator's)",
    )
    .option("--replica <position>", "the replica to ask first (default: any)", whole(0, REPLICAS_MAX - 1))
    .addOption(deadlineOption("give up if the cluster orders nothing for this long"))
    .addOption(
      new Option(
        "--config <folder>",
        "export from the folder of this stopped replica, not from a running cluster",
      ).conflicts(["key", "clientKey", "replica", "keep"]),
    )
    .option(
      "--program <file>",
      "with --config: the module of the service (default: the one that the replica ran)",
    )
    .addOption(
      new Option(
        "--certified",
        "with --config: only up to the last stable checkpoint, which has a certificate",
      ).conflicts("program"),
    )
    .addOption(jsonOption())
    .addHelpText("after", EXAMPLES)
    .action(run);
}

function keepOption(): Option {
  return new Option(
    "--keep <count>",
    "keep only this many exports with the folder and extension of --out, and fewer if the disk is nearly full",
  ).argParser(whole(1, 100_000));
}

async function run(options: ExportOptions, command: Command): Promise<void> {
  const { out, config, keep, json } = options;
  const isTyped = (name: string): boolean => command.getOptionValueSource(name) === "cli";
  if (config === undefined && (isTyped("program") || isTyped("certified")))
    throw new UsageError(
      "--program and --certified are for a stopped replica: name its folder with --config",
    );
  if (config !== undefined && (isTyped("dir") || isTyped("connect")))
    throw new UsageError(
      "give either --config for a stopped replica, or --dir or --connect for a running cluster",
    );
  checkTarget(out);
  const save = (incompleteOut?: string) =>
    config === undefined
      ? exportCluster({ ...options, incompleteOut }, findCluster(options))
      : fromReplica(config, options);
  try {
    printFacts(
      out,
      await (keep === undefined ? save() : keepExports({ out, count: keep, log: note }, save)),
      json,
    );
  } catch (error) {
    if (error instanceof IncompleteExportError) printFacts(error.path, error.facts, json);
    throw error;
  }
}

function printFacts(file: string, facts: ExportFacts, json = false): void {
  if (json) return printJson({ file, ...factsOfExport(facts), bytes: facts.bytes });
  printLine(`Exported ${inMegabytes(facts.bytes)} to ${file}:`);
  printLine(formatPairs(rowsOfExport(facts)));
}

/** Writes an export of a running cluster to `options.out`. */
export function exportCluster(
  options: Omit<ExportOptions, "program"> & IncompleteTarget,
  cluster: ClusterDescription,
): Promise<ExportFacts> {
  const { out, incompleteOut, replica: first } = options;
  checkReplica("--replica", first, cluster.faults.n);
  const administrator = readExportKey(options.key ?? keyBeside(descriptionPath(options)));
  const millis = Math.ceil(options.deadline * 1_000);
  const { key: _, clientKey, ...where } = options;
  const own = clientKey === undefined ? seedOf(where) : readSubmitterKey(clientKey);
  const seeds = [own, clientKey === undefined ? administrator : undefined].filter(
    (seed) => seed !== undefined,
  );
  return withProgress("exporting", async (told) => {
    const exportAs = async (seed: Uint8Array): Promise<ExportFacts> => {
      const client = await openClient({
        cluster,
        seed,
        deadlineMillis: millis,
        connectMillis: millis,
        log: told.log,
      });
      const signal = interruption();
      return fetchExport({
        cluster,
        client,
        administrator,
        out,
        incompleteOut,
        first,
        signal,
        ...told,
      }).finally(() => client.close());
    };
    for (const seed of seeds) {
      const facts = await exportAs(seed).catch((error) => (isUnlisted(error) ? null : Promise.reject(error)));
      if (facts !== null) return facts;
    }
    const error = unlistedSubmitterError(
      "the queries with which an export reaches a checkpoint",
      clientKey !== undefined,
    );
    if (clientKey === undefined)
      error.message = `the key is not an auditor's (see destiny history); ${error.message}`;
    throw error;
  });
}

function isUnlisted(error: unknown): boolean {
  return (
    error instanceof UnlistedError ||
    (error instanceof RefusedError && error.code === RefusalCode.NotAdmitted)
  );
}

/**
 * The path of the administrator's key in a cluster's folder, or else of a host key, for a cluster without
 * administrators.
 */
function keyBeside(description: string): string {
  const folder = dirname(description);
  const replicas = readdirSync(folder).filter((name) => /^replica-\d+$/.test(name));
  const names = [CLUSTER_FILES.adminKey, ...replicas.map((name) => join(name, FILES.key))];
  const found = names.map((name) => join(folder, name)).find((path) => isThere(path));
  if (found !== undefined) return found;
  throw new UsageError(
    "only an administrator or an auditor may export the state: give the key with --key FILE",
  );
}

async function fromReplica(folder: string, { out, program, certified }: ExportOptions): Promise<ExportFacts> {
  const configuration = loadReplicaConfiguration(folder);
  await refuseOlderFolder(configuration.directory);
  const memory = readServiceMemory(configuration.directory);
  return withProgress("exporting", async (told) => {
    const source = {
      program: certified ? undefined : (program ?? rememberedProgram(configuration.directory)),
      assumed: memory?.service,
      directory: configuration.directory,
      log: told.log,
    };
    const execution = certified ? null : await openService(configuration.genesis, source);
    await loadClusterProtocol(configuration);
    return exportSurvivor(configuration, { out, execution, signal: interruption(), ...told });
  });
}
