import type { ClusterDescription } from "@destiny/client/cluster-description";
import { COUNTER_MAX } from "@destiny/core/kernel/ids";
import { toHex } from "@destiny/core/wire/hex";
import type { HostPort } from "@destiny/node/genesis/genesis";
import { IncompleteExportError, readExportFile } from "@destiny/operator/export/export-file";
import { type FollowProgress, followHistory } from "@destiny/operator/history/follow";
import type { LagMetrics } from "@destiny/operator/history/lag-metrics";
import { describeService } from "@destiny/runtime/program/program";
import { isThere } from "@destiny/system/files/read-text";
import { surviveHangups } from "@destiny/system/process/hangup";
import { Command } from "commander";
import { type ClientOptions, findCluster, withClusterOptions } from "../../cluster/find-cluster.ts";
import { parseListenAddress } from "../../gateway/listen-address.ts";
import { deadlineOption, jsonOption } from "../../options/options.ts";
import { size } from "../../options/quota-options.ts";
import { UsageError } from "../../output/failure.ts";
import { interruption } from "../../output/interruption.ts";
import { printJson, printLine } from "../../output/print.ts";
import { Progress } from "../../output/progress.ts";
import { asHistoryReader, readerKeyOption } from "../../reading/history-reader.ts";
import { followFromOldest, START_EXPORT } from "../../reading/oldest-start.ts";
import { serveLag } from "../../reading/serve-lag.ts";

const OLDEST = "oldest";
const EXAMPLES = `
Examples:
  destiny follow --dir cluster --out history             until Ctrl-C
  destiny follow --connect client.json --key auditor.key --out history --once
  destiny follow --dir cluster --out history --from cluster.export

Writes pages of the history that the replicas have certified, from the genesis on and through all epochs, and
continues where the folder ends. Begin while the replicas still have the first slot: each keeps limits.auditBytesMax
bytes, and a new machine gets only the last slots before it joins. Otherwise --from ${OLDEST} saves an export as
${START_EXPORT} in the folder, and begins there. destiny audit checks the folder.`;

/** The shortest interval between two lines of progress when there is no terminal. */
const LINE_MILLIS = 10_000;

interface FollowOptions extends Omit<ClientOptions, "coordinator"> {
  readonly out: string;
  readonly from?: string;
  readonly keepFree?: number;
  readonly metrics?: HostPort;
  readonly once?: true;
  readonly json?: true;
}

/** `destiny follow`: copies a cluster's certified history into a folder. */
export function followCommand(): Command {
  const command = new Command("follow")
    .description("write the cluster's certified history into a folder, continuously")
    .requiredOption("--out <folder>", "where the history is written; created if it does not exist");
  return withClusterOptions(command)
    .addOption(readerKeyOption())
    .option(
      "--from <start>",
      `begin a new folder after the state of an export, with a slot, or with "${OLDEST}" as early as possible`,
    )
    .option(
      "--keep-free <size>",
      "wait while the disk has less free space than this, and less than a quarter",
      size,
    )
    .option("--metrics <host:port>", "serve the lag at /metrics", parseListenAddress)
    .option("--once", "stop at the slot that the cluster has executed now")
    .addOption(deadlineOption("with --once, give up after this long without a page"))
    .addOption(jsonOption())
    .addHelpText("after", EXAMPLES)
    .action(follow);
}

async function follow(options: FollowOptions): Promise<void> {
  const { out, once, json, from } = options;
  const signal = interruption();
  const progress = new Progress();
  if (!once) surviveHangups((message) => progress.line(message));
  const cluster = findCluster(options);
  const metrics =
    options.metrics && (await serveLag("follower", options.metrics, (line) => progress.line(line)));
  const run: Run = { options, cluster, progress, metrics, hasSlots: false };
  const oldest = {
    folder: out,
    follow: (exported?: string) => followFrom(run, exported),
    hasSlots: () => run.hasSlots,
    saveExport: (path: string) => saveStart(run, path),
  };
  const done = await (from === OLDEST ? followFromOldest(oldest) : followFrom(run, from)).finally(() => {
    progress.clear();
    metrics?.close();
  });
  if (json) printJson(done);
  else printLine(describe(out, done));
  if (once) signal.throwIfAborted();
}

/** What the attempts of one command share. */
interface Run {
  readonly options: FollowOptions;
  readonly cluster: ClusterDescription;
  readonly progress: Progress;
  readonly metrics: LagMetrics | undefined;
  hasSlots: boolean;
}

async function followFrom(run: Run, start: string | undefined): Promise<FollowProgress> {
  const { options, cluster, progress, metrics } = run;
  const { out, once, deadline, keepFree } = options;
  const from = start === undefined ? undefined : await firstSlotOf(start, cluster);
  let lineAt = Number.NEGATIVE_INFINITY;
  return asHistoryReader(options, (seed) =>
    followHistory({
      cluster,
      from,
      seed,
      dir: out,
      signal: interruption(),
      metrics,
      keepFree,
      once: once && { deadlineMillis: deadline * 1_000 },
      onProgress: (now) => {
        run.hasSlots ||= now.slot > 0;
        if (now.pages === 0) return progress.line(`following ${startOf(now, from)} into ${out}`);
        if (performance.now() < lineAt + LINE_MILLIS || now.slot === 0)
          return progress.update(describe(out, now));
        lineAt = performance.now();
        if (!once) progress.stage(describe(out, now));
      },
      onMissingCode: ({ service = null }) =>
        progress.line(
          `the replicas do not give the code of ${describeService(service)}: its audit needs --program`,
        ),
      onObstacle: (obstacle) => progress.line(obstacle === null ? "following again" : `waiting: ${obstacle}`),
    }),
  );
}

async function saveStart({ options, cluster, progress }: Run, out: string): Promise<void> {
  const { exportCluster } = await import("../back-up/export.ts");
  const { slot } = await exportCluster({ ...options, out }, cluster).catch((error) =>
    error instanceof IncompleteExportError ? error.facts : Promise.reject(error),
  );
  progress.line(
    `the replicas have dropped the start of the history, so ${out} has the state up to slot ${slot}: give that file to destiny audit --from`,
  );
}

async function firstSlotOf(from: string, cluster: ClusterDescription): Promise<number> {
  if (/^\d+$/.test(from) && !isThere(from)) {
    if (Number(from) <= COUNTER_MAX) return Math.max(1, Number(from));
    throw new UsageError(
      `there is no slot ${from}: give --from a slot of the cluster, or the file of an export`,
    );
  }
  const exported = await readExportFile(from, { isPreview: true });
  if (exported.cluster === toHex(cluster.cluster))
    return (await readExportFile(from, { cluster, isPreview: true })).slot + 1;
  throw new UsageError(
    `${from} is an export of the cluster ${exported.cluster}: name an export of this cluster. A cluster that was made from an export needs no --from`,
  );
}

function startOf({ slot }: FollowProgress, from: number | undefined): string {
  if (slot === 0) return from === undefined ? "from the beginning" : `from slot ${from}`;
  return `from slot ${slot + 1}`;
}

function describe(out: string, { slot, pages, bytes }: FollowProgress): string {
  const added = `${pages} new ${pages === 1 ? "page" : "pages"}, ${bytes.toLocaleString("en-US")} bytes`;
  return `${out} has the history up to slot ${slot} (${added})`;
}
