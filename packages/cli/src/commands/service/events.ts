import { Command } from "commander";
import { type ClientOptions, withClientOptions } from "../../cluster/find-cluster.ts";
import { hasCode, untilReached, useConnection } from "../../cluster/use-connection.ts";
import { countOption } from "../../options/options.ts";
import { UsageError } from "../../output/failure.ts";
import { interruption } from "../../output/interruption.ts";
import { writeJson } from "../../output/user-text.ts";

const EXAMPLES = `
Examples:
  destiny events --dir cluster
  destiny events --after CURSOR --count 100 --dir cluster

Each event is one line of JSON with type, data, cursor and the version of the service. The events are verified, and
come in order with no gap and none twice. The command waits for further events until Ctrl-C, and fails if the next
event is no longer kept.`;

interface EventsOptions extends ClientOptions {
  readonly after?: string;
  readonly count?: number;
}

/** `destiny events`: prints the events of the cluster's own service. */
export function eventsCommand(): Command {
  const command = new Command("events")
    .description("print the events of the cluster's own service as they come")
    .option(
      "--after <cursor>",
      'begin after the event with this cursor, "now", or with the "oldest" that is kept (default: with the first event)',
    )
    .addOption(countOption("events"))
    .addHelpText("after", EXAMPLES);
  return withClientOptions(command).action((options) => untilReached(command, () => events(options)));
}

function events(options: EventsOptions): Promise<void> {
  return useConnection(options, async (db) => {
    let left = options.count ?? Number.POSITIVE_INFINITY;
    for await (const event of db.events(null, { after: options.after, signal: interruption() })) {
      await writeJson({ ...event, version: event.version });
      left -= 1;
      if (left === 0) return;
    }
    if (options.count !== undefined) interruption().throwIfAborted();
  }).catch((error: unknown) => {
    if (!hasCode(error, "UNKNOWN_OPERATION")) throw error;
    throw new UsageError("this cluster's events are not JSON. For the key-value store, use destiny watch");
  });
}
