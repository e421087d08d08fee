import { ReadRefusedError } from "@destiny/client/errors";
import { ReadRefusal } from "@destiny/core/wire/client-reads";
import { type FollowProgress, followHistory } from "@destiny/node/history/follow";
import { Command, Option } from "commander";
import { type ClientOptions, findCluster, seedOf, withClusterOptions } from "../cluster/find-cluster.ts";
import { Failure } from "../output/failure.ts";
import { interruption } from "../output/interruption.ts";
import { printJson, printLine } from "../output/print.ts";
import { Progress } from "../output/progress.ts";
import { decimal, jsonOption } from "./options.ts";

const EXAMPLES = `
Examples:
  destiny follow --dir cluster --out history             until Ctrl-C
  destiny follow --connect client.json --out history --once

Writes pages of the history that the replicas have certified, from the genesis on, and continues where the folder
ends. Begin while the replicas still have the first slot: each keeps limits.auditBytesMax bytes. destiny audit checks
the folder.`;

/** Without a terminal, the progress is a line at this interval at most. */
const LINE_MILLIS = 10_000;

interface FollowOptions extends Omit<ClientOptions, "coordinator"> {
  readonly out: string;
  readonly once?: true;
  readonly json?: true;
}

/** `destiny follow`: copies a cluster's certified history into a folder. */
export function followCommand(): Command {
  const command = new Command("follow")
    .description("write the cluster's certified history into a folder, continuously")
    .requiredOption("--out <folder>", "where the history is written; created if it does not exist");
  return withClusterOptions(command)
    .option("--key <file>", "key of the client (default: client.key beside the description, or a new key)")
    .option("--once", "stop at the slot that the cluster has executed now")
    .addOption(
      new Option("--deadline <seconds>", "with --once, give up after this long without a page")
        .argParser(decimal(0.1, 3600))
        .default(30),
    )
    .addOption(jsonOption())
    .addHelpText("after", EXAMPLES)
    .action(follow);
}

async function follow(options: FollowOptions): Promise<void> {
  const { out, once, json, deadline } = options;
  const [signal, progress] = [interruption(), new Progress()];
  let lineAt = Number.NEGATIVE_INFINITY;
  const done = await followHistory({
    ...{ cluster: findCluster(options), seed: seedOf(options), dir: out, signal },
    once: once && { deadlineMillis: deadline * 1_000 },
    onProgress: (now) => {
      if (now.pages === 0) return progress.line(`following ${startOf(now)} into ${out}`);
      if (performance.now() < lineAt + LINE_MILLIS || now.slot === 0)
        return progress.update(describe(out, now));
      lineAt = performance.now();
      if (!once) progress.stage(describe(out, now));
    },
    onObstacle: (obstacle) => progress.line(obstacle === null ? "following again" : `waiting: ${obstacle}`),
  })
    .catch(explainRefusal)
    .finally(() => progress.clear());
  if (json) printJson(done);
  else printLine(describe(out, done));
  if (once) signal.throwIfAborted();
}

function startOf({ slot }: FollowProgress): string {
  return slot === 0 ? "from the genesis" : `from slot ${slot + 1}`;
}

function describe(out: string, { slot, pages, bytes }: FollowProgress): string {
  const added = `${pages} new ${pages === 1 ? "page" : "pages"}, ${bytes.toLocaleString("en-US")} bytes`;
  return `${out} has the history up to slot ${slot} (${added})`;
}

function explainRefusal(error: unknown): never {
  if (!(error instanceof ReadRefusedError)) throw error;
  if (error.code === ReadRefusal.Forbidden) {
    throw new Failure(
      "this key may not read the history: give --key the key of a client that the cluster admits, and that may read " +
        "every key if the store has access rules",
    );
  }
  if (error.code !== ReadRefusal.Unsupported) throw error;
  throw new Failure(
    "this cluster records no history: only clusters that version 0.3.0 or later has created do",
  );
}
