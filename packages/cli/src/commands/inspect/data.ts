import { askData } from "@destiny/node/data/data-port";
import { DATA_LIMITS, DATA_VIEWS, type DataQuestion } from "@destiny/node/data/data-report";
import { Argument, Command, Option } from "commander";
import { replicasIn } from "../../cluster/replica-folders.ts";
import { jsonOption, whole } from "../../options/options.ts";
import { formatData } from "../../output/data-text.ts";
import { Failure, UsageError } from "../../output/failure.ts";
import { printable, write, writeJson } from "../../output/user-text.ts";

const EXAMPLES = `
Examples:
  destiny data --dir cluster                      the state, its collections, or the store's keys
  destiny data state tasks --dir cluster          a collection, or a member of a plain state
  destiny data state tasks t-17 --dir cluster     one entry in full
  destiny data state lines '[7,2]' --dir cluster  the same for a key that is a list
  destiny data state tasks --index byOwner --prefix ada --dir cluster
  destiny data calls --failed --dir cluster       errors with their files and lines
  destiny data calls --id 5f0c9a1e --dir cluster  the call whose error has this callId
  destiny data functions --dir cluster            each function's calls, time, rows read and work
  destiny data attachments --dir cluster          attachments to which the service no longer refers
  destiny data events --json --dir cluster/replica-1

Asks one running replica, on its machine and as its user. Access rules do not apply, and the answer has no proof.`;

interface DataOptions extends Omit<DataQuestion, "view" | "path"> {
  readonly dir?: string;
  readonly json?: true;
}

/** The options that only some lists take. */
const LISTS_BY_OPTION = {
  index: ["state"],
  prefix: ["state"],
  reverse: ["state", "events"],
  failed: ["calls"],
  id: ["calls"],
};

/** `destiny data`: shows an operator what a running replica holds. */
export function dataCommand(): Command {
  return new Command("data")
    .description(
      "show a running replica's state, latest calls, functions' costs, scheduled commands, failures, events or unreferenced attachments",
    )
    .addArgument(new Argument("[list]", "what to show").choices(DATA_VIEWS).default("state"))
    .argument("[path...]", "in the state: nested members, or a collection and a key, or a key of the store")
    .addOption(new Option("--dir <folder>", "the folder of a replica or of a cluster").env("DESTINY_DIR"))
    .option("--index <name>", "order a collection by this index")
    .option(
      "--prefix <text>",
      "only keys that begin so; for keys that are lists, the JSON of their first parts",
    )
    .option("--reverse", "the last key or the oldest event first")
    .option("--failed", "only calls that have failed")
    .option("--id <callId>", "only calls with this id, which a client's error has")
    .addOption(
      new Option("--limit <rows>", "the most rows of a page")
        .argParser(whole(1, DATA_LIMITS.rowsMax))
        .default(DATA_LIMITS.rows),
    )
    .option("--after <next>", "continue after the page that has printed this")
    .addOption(jsonOption())
    .addHelpText("after", EXAMPLES)
    .action(data);
}

async function data(
  view: DataQuestion["view"],
  path: string[],
  { dir, json, ...options }: DataOptions,
): Promise<void> {
  for (const [name, lists] of Object.entries(LISTS_BY_OPTION))
    if (name in options && !lists.includes(view))
      throw new UsageError(`--${name} is only for ${lists.join(" and ")}`);
  if (view !== "state" && path.length > 0) throw new UsageError(`${view} takes no path`);
  if (dir === undefined) throw new UsageError("which replica? Give --dir FOLDER");
  const folders = replicasIn(dir).map(({ directory }) => directory);
  if (folders.length === 0) throw new UsageError(`${dir} is not the folder of a replica or of a cluster`);
  const question = { view, path, ...options };
  const report = await askData(folders, JSON.stringify(question));
  if (report.view === "error") throw new Failure(printable(report.error));
  await (json ? writeJson(report, 2) : write(`${formatData(report, question)}\n`));
}
