import { COUNTER_MAX } from "@destiny/core/kernel/ids";
import { Command } from "commander";
import type { WatchEvent } from "destiny";
import { entryJson } from "../../client/entry-json.ts";
import { type ClientOptions, withClientOptions } from "../../cluster/find-cluster.ts";
import { hasDeadline, untilReached, useConnection } from "../../cluster/use-connection.ts";
import { countOption, whole } from "../../options/options.ts";
import { interruption } from "../../output/interruption.ts";
import { write, writeEntry, writeJson } from "../../output/user-text.ts";

const EXAMPLES = `
Examples:
  destiny watch greeting --dir cluster
  destiny watch jobs/ --prefix --after 120 --json --dir cluster

Each change is printed as PUT, the key and the value, or as DELETE and the key, on lines of their own. The changes are verified, and
come in order with no gap. The watch waits through an outage, and ends with Ctrl-C.`;

interface WatchOptions extends ClientOptions {
  readonly prefix?: true;
  readonly after?: number | "oldest";
  readonly count?: number;
  readonly progress?: true;
  readonly json?: true;
}

/** `destiny watch`: prints the changes of keys as they happen. */
export function watchCommand(): Command {
  const command = new Command("watch")
    .description("print the changes of a key, or of all keys with a prefix")
    .argument("<key>", "the key, or with --prefix the prefix")
    .option("--prefix", "watch all keys that begin with the argument")
    .option(
      "--after <revision>",
      'begin after this revision or cursor, or with the "oldest" change that is kept (default: now)',
      (text) => (text === "oldest" ? text : whole(0, COUNTER_MAX)(text)),
    )
    .addOption(countOption("changes"))
    .option("--progress", "also print newer cursors while only other keys change, as PROGRESS and the cursor")
    .option("--json", "print each change as one line of JSON, with its revisions and its cursor")
    .addHelpText("after", EXAMPLES);
  return withClientOptions(command).action((key, options) =>
    untilReached(command, () => watch(key, options, hasDeadline(command))),
  );
}

function watch(key: string, options: WatchOptions, isImpatient: boolean): Promise<void> {
  const which = options.prefix ? { prefix: key } : { key };
  return useConnection(options, async (db) => {
    let left = options.count ?? Number.POSITIVE_INFINITY;
    for await (const change of db.watch({
      ...which,
      after: options.after,
      as: "bytes",
      signal: interruption(),
      ...(isImpatient && { timeoutMillis: Math.ceil(options.deadline * 1_000) }),
      onProgress: options.progress && ((cursor) => void writeProgress(cursor, options)),
    })) {
      await writeChange(change, options);
      left -= 1;
      if (left === 0) return;
    }
    if (options.count !== undefined) interruption().throwIfAborted();
  });
}

function writeProgress(cursor: number, { json }: WatchOptions): Promise<void> {
  return json ? writeJson({ type: "progress", cursor }) : write(`PROGRESS\n${cursor}\n`);
}

async function writeChange(change: WatchEvent<Uint8Array>, { json }: WatchOptions): Promise<void> {
  if (json) return writeJson(entryJson(change));
  await write(`${change.type.toUpperCase()}\n`);
  await writeEntry(change.key, change.type === "put" ? change.value : undefined);
}
