import { join, resolve } from "node:path";
import { KEY_VALUE } from "@destiny/core/key-value/key-value";
import type { ReplyStyle } from "@destiny/core/replica/execution/executor";
import { CLUSTER_FILES } from "@destiny/node/configuration/cluster-files";
import { ignoreWholeFolder } from "@destiny/node/files/git-ignore";
import { provesReplies } from "@destiny/node/genesis/check-genesis";
import { forgetEdits, shareEdits } from "@destiny/operator/editing/saved-codes";
import { hasAccessRules, readAccessFile } from "@destiny/operator/init/access-file";
import { initCluster } from "@destiny/operator/init/init-cluster";
import { LocalCluster } from "@destiny/operator/local/local-cluster";
import type { Placement } from "@destiny/operator/local/placement";
import { describeExit, type Exit, type ReplicaProcess } from "@destiny/operator/local/replica-process";
import { refuseOlderCluster } from "@destiny/operator/migrate/refuse-cluster";
import { checkNoOpenEdit, editsFileOf } from "@destiny/runtime/upgrades/edits/edits-file";
import { isThere } from "@destiny/system/files/read-text";
import { surviveHangups } from "@destiny/system/process/hangup";
import { Command, Option } from "commander";
import { startAll } from "../../cluster/start-all.ts";
import { describeGrants } from "../../founding/describe-genesis.ts";
import { noRelayOnlyOption, relayOnlyOption } from "../../options/exposure-options.ts";
import {
  anyoneOption,
  checkFoundedAlike,
  clientsOption,
  type FoundingOptions,
  foundingPlan,
  issuersOption,
  namedOption,
  withOption,
} from "../../options/founding-options.ts";
import { auditorOption, historyOption } from "../../options/history-options.ts";
import {
  acceptChangedResultsOption,
  accessOption,
  jsonOption,
  portOption,
  programOption,
  repliesOption,
  slowOption,
} from "../../options/options.ts";
import {
  clusterProtocolOption,
  clusterSizeOption,
  takeProtocolFiles,
} from "../../options/protocol-options.ts";
import { originOption } from "../../options/replica-options.ts";
import { shellWord } from "../../output/command-name.ts";
import { Failure, UsageError } from "../../output/failure.ts";
import { aborted, interruption } from "../../output/interruption.ts";
import { note, printJson, printLine } from "../../output/print.ts";
import { Progress } from "../../output/progress.ts";
import { describe, describeRest, membersOf, tableOf } from "../../up/cluster-summary.ts";
import { checkpointBeforeStop } from "../../up/final-checkpoint.ts";
import { firstCommand } from "../../up/first-command.ts";
import { lockClusterFolder } from "../../up/folder-lock.ts";
import { followEpochs } from "../../up/follow-epochs.ts";
import { checkSameGateways } from "../../up/gateway-settings.ts";
import { PageServer } from "../../up/page-server.ts";
import { adoptProtocolFile } from "../../up/protocol-file.ts";
import { ReplicaSwitches } from "../../up/replica-switches.ts";
import { checkSameService } from "../../up/same-service.ts";
import { noProgramError, ServiceWatch } from "../../up/service-watch.ts";
import { showReports, showStuck } from "../../up/show-reports.ts";
import { allLinked } from "../../wan/all-linked.ts";
import { LocalWan } from "../../wan/local-wan.ts";
import { placementOf, wanOption } from "../../wan/wan-option.ts";

const EXAMPLES = `
Examples:
  destiny up                                four replicas, of which one may be taken over
  destiny up --protocol destiny             five replicas, which survive two crashes but no intruder
  destiny up --dir cluster                  another cluster, in that folder
  destiny up --program ledger.js            a service of your own
  destiny up --program ledger.js --watch    each saved edit comes into force, and the data stays
  destiny up --protocol ./my-protocol.ts    a protocol of your own
  destiny up --http 8000                    plain HTTP with a token: replica 0 at port 8000, replica 1 at 8003, and so on
  destiny up --wan azure                    the replicas as far apart as regions of Azure

The data stays in the folder, and the same command starts the cluster again. To begin anew, delete the folder.`;

const DEFAULT_FOLDER = "destiny-cluster";

/** The offset of HTTP among a replica's consecutive ports: mesh, clients, HTTP. */
const HTTP_PLACE = 2;

interface UpOptions extends FoundingOptions {
  readonly replicas?: number;
  readonly protocol?: string;
  readonly slow?: number;
  readonly replies?: ReplyStyle;
  readonly dir?: string;
  readonly access?: string;
  readonly origin?: readonly string[];
  readonly relayOnly?: boolean;
  readonly http?: number;
  readonly wan?: string;
  readonly watch?: true;
  readonly acceptChangedResults?: true;
  readonly json?: true;
  /** Replaces the summaries. It gets the server of the cluster's page. */
  readonly announce?: (page: PageServer) => Promise<void>;
}

/** `destiny up`: runs a whole cluster on this machine until Ctrl-C. */
export function upCommand(): Command {
  const command = new Command("up")
    .description("run a whole cluster on this machine until Ctrl-C")
    .addOption(clusterSizeOption())
    .addOption(clusterProtocolOption())
    .addOption(withUsual(slowOption(), "0"))
    .addOption(repliesOption())
    .option(
      "--dir <folder>",
      `the cluster's folder; a new cluster is made if the folder has none (default: ${DEFAULT_FOLDER})`,
    )
    .addOption(programOption())
    .option("--watch", "bring each saved edit of the service into force, and keep the data")
    .addOption(withOption())
    .addOption(clientsOption())
    .addOption(anyoneOption())
    .addOption(namedOption())
    .addOption(issuersOption())
    .addOption(accessOption())
    .addOption(historyOption())
    .addOption(auditorOption())
    .addOption(
      portOption(
        "--http <port>",
        "let a new cluster serve plain HTTP with a token, replica 0 at this port; each further replica's port is 3 higher",
      ),
    )
    .addOption(originOption())
    .addOption(relayOnlyOption())
    .addOption(noRelayOnlyOption())
    .addOption(wanOption())
    .addOption(new Option("--keep", "keep the folder, which is the default").hideHelp())
    .addOption(acceptChangedResultsOption())
    .addOption(jsonOption())
    .addHelpText("after", EXAMPLES)
    .action(up);
  return takeProtocolFiles(command, "cluster");
}

/** Shows a default in the help without setting it, because an existing cluster may have another value. */
function withUsual(option: Option, usual: string): Option {
  option.description += ` (default: ${usual})`;
  return option.default(undefined);
}

async function up(options: UpOptions): Promise<void> {
  surviveHangups(note);
  const signal = interruption();
  const placement = placementOf(options.wan);
  const directory = resolve(options.dir ?? DEFAULT_FOLDER);
  const isNew = !hasCluster(directory);
  await prepare(directory, options, signal);
  if (options.dir === undefined)
    note(isNew ? `the data stays in ${directory}` : `continuing with the data in ${directory}`);
  const wan = placement && (await LocalWan.open(placement, directory));
  await serve(directory, options, signal, wan).finally(() => wan?.close());
  note(`start it again with: destiny up --dir ${shellWord(directory)}${options.watch ? " --watch" : ""}`);
}

function hasCluster(directory: string): boolean {
  return isThere(join(directory, CLUSTER_FILES.genesis));
}

function restartAfterLoop(directory: string, options: UpOptions): string {
  // With `--watch` alone, the saved code would run the command again.
  const flags = options.watch ? " --watch --accept-changed-results" : "";
  return `destiny up --dir ${shellWord(directory)}${flags}`;
}

/** Makes a new cluster, or checks the options against the existing one. */
export async function prepare(directory: string, options: UpOptions, signal: AbortSignal): Promise<void> {
  if (hasCluster(directory)) {
    await refuseOlderCluster(directory, options.program);
    return checkExisting(directory, options);
  }
  const { replicas, protocol, slow = 0, http, program, origin: origins, relayOnly } = options;
  if (options.watch && program === undefined) throw noProgramError();
  const basePort = http === undefined ? undefined : http - HTTP_PLACE;
  const { service = KEY_VALUE, ...founded } = await foundingPlan(options);
  const parameters = { slowReplicas: slow, replies: options.replies };
  const gateways = { origins, relayOnly, drawsToken: http !== undefined && relayOnly === undefined };
  const plan = { directory, replicas, protocol, parameters, basePort, service, program, ...gateways };
  const access = options.access === undefined ? undefined : readAccessFile(options.access, note);
  const drawsSealingKeys = program !== undefined;
  const { genesis } = await initCluster({ ...plan, ...founded, access, drawsSealingKeys }, note, signal);
  if (options.dir === undefined) ignoreWholeFolder(directory);
  if (options.announce) return;
  for (const line of describeGrants(genesis, options).split("\n")) if (line !== "") note(line);
}

/** Throws if the options ask for settings that differ from those of the existing cluster. */
async function checkExisting(directory: string, options: UpOptions): Promise<void> {
  const { replicas, protocol, slow, http, replies } = options;
  const cluster = new LocalCluster(directory);
  const { genesis } = cluster;
  await checkSameService(cluster, options.program);
  checkSameGateways(cluster, options);
  checkFoundedAlike(genesis, options, directory);
  if (options.access !== undefined && !hasAccessRules(directory, genesis, readAccessFile(options.access))) {
    throw new UsageError(
      `the cluster in ${directory} does not have the rules of ${options.access}: leave --access out, and change the rules with destiny access`,
    );
  }
  const { replicas: all, protocol: runs, parameters } = genesis;
  const style = provesReplies(genesis) ? "proven" : "plain";
  const has = [all.length, runs, parameters.slowReplicas, all[0]?.http?.port, style] as const;
  const asked = [replicas, protocol, slow, http, replies] as const;
  for (const [index, name] of ["--replicas", "--protocol", "--slow", "--http", "--replies"].entries()) {
    const wanted = asked[index];
    const fact = has[index];
    if (wanted === undefined || wanted === fact) continue;
    throw new UsageError(
      `the cluster in ${directory} ${genesis.epoch === undefined ? "was made with" : "now has"} ${name} ${fact}: leave ${name} out, or take a new --dir, or delete that folder with its data`,
    );
  }
  if (protocol !== undefined) adoptProtocolFile(directory, genesis);
}

/** Runs a prepared cluster until the signal aborts. */
export async function serve(
  directory: string,
  options: UpOptions,
  signal: AbortSignal,
  wan?: LocalWan,
): Promise<void> {
  using _lock = lockClusterFolder(directory);
  const placement = wan?.placement;
  const progress = new Progress();
  const over = new AbortController();
  let page: PageServer | undefined;
  const cluster: LocalCluster = new LocalCluster(directory, {
    service: options.program,
    acceptsChangedResults: options.acceptChangedResults,
    isDevelopment: true,
    editsFile: options.watch && editsFileOf(directory),
    wanRelayPort: wan?.port,
    onSlow: progress.slow,
    onReport: showReports(progress),
    onStuck: showStuck(progress, restartAfterLoop(directory, options)),
    onLost: (lost, exit) => {
      if (!reportLoss(parts, lost, exit) || cluster.processes.size > 0) return;
      over.abort(new Failure("all replicas are down: their logs say why"));
    },
  });
  const watch = options.watch && new ServiceWatch(cluster, options.program, (line) => progress.line(line));
  const switches: ReplicaSwitches = new ReplicaSwitches(cluster, watch?.startReplica);
  const parts: Parts = { cluster, switches, progress, watch };
  const stop = (): void => void cluster.stop(signal.reason);
  signal.addEventListener("abort", stop, { once: true });
  try {
    await startReplicas(parts, options, signal);
    if (wan !== undefined) await allLinked(cluster, signal);
    progress.stage("waiting for a first command");
    await firstCommand(cluster, signal);
    progress.clear();
    page = await PageServer.open(cluster, switches, placement);
    await announce(cluster, page, options, placement);
    signal.removeEventListener("abort", stop);
    await keepRunning({ ...parts, page, placement }, AbortSignal.any([signal, over.signal]));
    over.signal.throwIfAborted();
    progress.line("stopping");
    await checkpointBeforeStop(cluster, (line) => progress.line(line));
  } catch (error) {
    if (!signal.aborted) throw error;
  } finally {
    progress.clear();
    await Promise.all([page?.close(), cluster.stop()]);
  }
}

async function announce(
  cluster: LocalCluster,
  page: PageServer,
  options: UpOptions,
  placement?: Placement,
): Promise<void> {
  if (options.announce) await options.announce(page);
  else if (options.json) printJson({ ...describe(cluster, placement), page: page.url });
  else printLine(tableOf(cluster, page.url, placement));
}

interface Parts {
  readonly cluster: LocalCluster;
  readonly switches: ReplicaSwitches;
  readonly progress: Progress;
  readonly watch: ServiceWatch | undefined;
}

async function startReplicas(
  { cluster, progress, watch }: Parts,
  options: UpOptions,
  signal: AbortSignal,
): Promise<void> {
  shareEdits(cluster);
  if (watch) return watch.start(() => startAll(cluster, progress), !options.acceptChangedResults, signal);
  checkNoOpenEdit(cluster.directory, cluster.genesis);
  await startAll(cluster, progress);
  forgetEdits(cluster.directory);
}

/** Shows that a process has ended by itself. Returns whether it was a member. */
function reportLoss(
  { cluster, switches, progress, watch }: Parts,
  lost: ReplicaProcess,
  exit: Exit,
): boolean {
  const position = cluster.positionOf(lost.directory);
  if (position === undefined) {
    progress.line(
      `destiny: a machine that is no member has ${describeExit(exit)}, its log is ${lost.logPath}`,
    );
    return false;
  }
  switches.onLost(position);
  progress.line(`destiny: REPLICA ${lost.id} IS DOWN (${describeExit(exit)}), its log is ${lost.logPath}`);
  progress.line(`destiny: ${describeRest(cluster, switches.reports, position, watch !== undefined)}`);
  return true;
}

/** Resolves when the signal aborts. Until then, applies edits, and shows the members after other changes. */
async function keepRunning(
  {
    cluster,
    switches,
    page,
    progress,
    placement,
    watch,
  }: Parts & { page: PageServer; placement: Placement | undefined },
  signal: AbortSignal,
): Promise<void> {
  const say = (line: string): void => progress.line(line);
  const onEpoch = (): void => {
    page.onEpoch();
    if (watch && cluster.machines.epochs().at(-2)?.programDigest !== cluster.genesis.programDigest) return;
    say(`\nEpoch ${cluster.genesis.epoch} has begun.\n${membersOf(cluster, placement)}\n`);
  };
  // Not awaited, so that a machine that is starting cannot delay the stop, which ends that start.
  void followEpochs(cluster, { onEpoch, say }, signal);
  void watch?.run(switches, signal);
  await aborted(signal);
}
