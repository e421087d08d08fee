import { text } from "node:stream/consumers";
import { FileKeyring } from "@destiny/node/configuration/file-keyring";
import type { HostPort } from "@destiny/node/genesis/genesis";
import { restartWithRuntimeOptions } from "@destiny/node/process/launch";
import { IncompleteExportError } from "@destiny/operator/export/export-file";
import type { CodeChoice } from "@destiny/operator/history/audited-service";
import { isForBridge } from "@destiny/operator/history/needs-bridge";
import { type MirrorOptions, mirrorCluster } from "@destiny/operator/mirror/mirror-cluster";
import { mirrorExport } from "@destiny/operator/mirror/mirror-export";
import { targetOf } from "@destiny/operator/mirror/target";
import { surviveHangups } from "@destiny/system/process/hangup";
import { Command, Option } from "commander";
import { type ClientOptions, findCluster, withClusterOptions } from "../../cluster/find-cluster.ts";
import { parseListenAddress } from "../../gateway/listen-address.ts";
import { withCodeOptions } from "../../options/code-options.ts";
import { deadlineOption, jsonOption } from "../../options/options.ts";
import { UsageError } from "../../output/failure.ts";
import { interruption } from "../../output/interruption.ts";
import { printJson, printLine } from "../../output/print.ts";
import { Progress } from "../../output/progress.ts";
import { printable } from "../../output/user-text.ts";
import { BridgedCommand } from "../../reading/bridged-command.ts";
import { asHistoryReader, readerKeyOption } from "../../reading/history-reader.ts";
import { serveLag } from "../../reading/serve-lag.ts";
import { exportCluster } from "../back-up/export.ts";

const EXAMPLES = `
Examples:
  destiny mirror --dir cluster --program service.ts                       into mirror.db, until Ctrl-C
  destiny mirror --connect client.json --key auditor.key --allow-code approved --to postgres://mirror@db/reports
  destiny mirror cluster.export --program service.ts --to year-end.db     without the cluster

Executes the certified history with the service's code, and writes a table for each collection, and destiny_events.
The database always shows the state after one slot, which the table destiny_mirror names. The same command continues
after a stop or a kill. Give PostgreSQL's password in PGPASSWORD or ~/.pgpass, where other users cannot see it.
Epochs that are too old for this version go to --bridge. The mirror ends before an epoch whose feature level needs
a newer Destiny, and that version continues it.`;

const SKIP_ADVICE =
  "give --from a new export and --accept-gaps, which leaves out the calls and events before it";
/** The bridge says this when it ends before a later epoch, and when it would need an export of such an epoch. */
const NEEDS_NEWER = "which needs a newer Destiny";

const FLAGS_FOR_CLUSTERS = ["key", "state", "from", "metrics"] as const;

interface Flags extends Omit<ClientOptions, "coordinator">, CodeChoice {
  readonly to: string;
  readonly state?: string;
  readonly from?: string;
  readonly sealingKey?: string;
  readonly keepHistory?: true;
  readonly acceptGaps?: true;
  readonly metrics?: HostPort;
  readonly once?: true;
  readonly json?: true;
}

type CommonOptions = Pick<
  MirrorOptions,
  "target" | "code" | "keepsHistory" | "acceptsGaps" | "signal" | "log" | "onWritten" | "sealingKeys"
>;

/** `destiny mirror`: keeps a SQL database equal to a cluster's collections. */
export function mirrorCommand(): Command {
  const command = new Command("mirror")
    .description("keep a database of SQLite or PostgreSQL equal to the collections")
    .argument("[export]", "make the database from this export alone, and stop")
    .addOption(
      new Option("--to <file or URL>", "a file of SQLite, or postgres://USER@HOST:PORT/DATABASE")
        .env("DESTINY_MIRROR_TO")
        .default("mirror.db"),
    );
  withCodeOptions(withClusterOptions(command))
    .addOption(readerKeyOption())
    .option(
      "--state <folder>",
      "the mirror's own copy of the state (default: FILE-state, or mirror-state for PostgreSQL)",
    )
    .option("--from <export>", "begin with this export, unless the mirror's own state is as new")
    .option("--keep-history", "from now on, also keep each value of each row, with the call that wrote it")
    .option("--accept-gaps", "go on if the cluster no longer has events or calls that the database lacks")
    .addOption(
      new Option(
        "--sealing-key <file>",
        "add the member content to each sealed value that this file opens",
      ).env("DESTINY_MIRROR_SEALING_KEY"),
    )
    .option("--metrics <host:port>", "serve the lag at /metrics", parseListenAddress)
    .option("--once", "stop at the slot that the cluster has executed now")
    .addOption(deadlineOption("with --once, give up after this long without an answer"))
    .addOption(jsonOption())
    .addHelpText("after", EXAMPLES);
  const bridged = new BridgedCommand(command);
  return command.action((file, flags) => mirror(file, flags, bridged));
}

async function mirror(file: string | undefined, flags: Flags, bridged: BridgedCommand): Promise<void> {
  // A mirror executes as much as a replica does.
  if (file === undefined && flags.once !== true) restartWithRuntimeOptions();
  const target = targetOf(flags.to);
  const signal = interruption();
  const progress = new Progress();
  const describe = (slot: number): string => `${target.label} shows the state after slot ${slot}`;
  const log = (line: string): void => progress.line(printable(line));
  const options: CommonOptions = {
    target,
    signal,
    keepsHistory: flags.keepHistory === true,
    acceptsGaps: flags.acceptGaps,
    code: { program: flags.program, allowCode: flags.allowCode },
    log,
    sealingKeys: flags.sealingKey ? await FileKeyring.open(flags.sealingKey, log) : undefined,
    onWritten: (slot) => progress.update(describe(slot)),
  };
  const run =
    file === undefined
      ? fromClusterOfAnyLevel(flags, options, bridged)
      : fromExport(file, flags, options).catch((error) => {
          bridged.check(error, file);
          return mirrorByBridge(bridged, log);
        });
  const slot = await run.finally(() => progress.clear());
  if (flags.json) printJson({ database: target.label, slot });
  else printLine(describe(slot));
  if (flags.once) signal.throwIfAborted();
}

/** The bridge continues the mirror's own state as far as it can, so no slot is left out. */
async function fromClusterOfAnyLevel(
  flags: Flags,
  options: CommonOptions,
  bridged: BridgedCommand,
): Promise<number> {
  try {
    return await fromCluster(flags, options);
  } catch (error) {
    bridged.check(error, "the history that this mirror must execute next", SKIP_ADVICE);
  }
  options.log("the bridge executes the older epochs");
  const slot = await mirrorByBridge(bridged, options.log);
  if (options.signal.aborted) return slot;
  return fromCluster(flags, options).catch((error) => {
    // With --once, the bridge has also ended if the cluster itself still needs it.
    if (flags.once && isForBridge(error)) return slot;
    throw error;
  });
}

async function mirrorByBridge(bridged: BridgedCommand, log: CommonOptions["log"]): Promise<number> {
  const { output, failure } = await bridged.run({
    without: ["--accept-gaps"],
    more: ["--json"],
    read: text,
    onNote(line) {
      if (!line.includes(NEEDS_NEWER)) log(line);
    },
  });
  if (failure === null) return JSON.parse(output).slot;
  if (!failure.message.includes(NEEDS_NEWER)) throw failure;
  throw new UsageError(`the replicas no longer have the older slots that this mirror lacks: ${SKIP_ADVICE}`);
}

function fromExport(file: string, flags: Flags, options: CommonOptions): Promise<number> {
  if (targetOf(file).file === undefined) throw new UsageError("name the database with --to");
  const needless = FLAGS_FOR_CLUSTERS.find((name) => flags[name] !== undefined);
  if (needless !== undefined)
    throw new UsageError(
      `--${needless} is for a running cluster: to follow one after this export, give --from ${file}`,
    );
  const isNamed = flags.dir !== undefined || flags.connect !== undefined;
  return mirrorExport(file, { ...options, cluster: isNamed ? findCluster(flags) : undefined });
}

async function fromCluster(flags: Flags, options: CommonOptions): Promise<number> {
  const { once, deadline, from, state: dir = `${options.target.file ?? "mirror"}-state` } = flags;
  const cluster = findCluster(flags);
  await options.sealingKeys?.compareWith(cluster);
  if (!once) surviveHangups(options.log);
  const metrics = flags.metrics && (await serveLag("mirror", flags.metrics, options.log));
  return asHistoryReader(flags, (seed) =>
    mirrorCluster({
      ...options,
      cluster,
      seed,
      dir,
      from,
      metrics,
      once: once && { deadlineMillis: deadline * 1_000 },
      fetchExport: (out, present) =>
        exportCluster({ ...flags, out, incompleteOut: out }, present).catch((error: unknown) => {
          // A mirror has no attachments.
          if (!(error instanceof IncompleteExportError)) throw error;
          return error.facts;
        }),
    }),
  ).finally(() => metrics?.close());
}
