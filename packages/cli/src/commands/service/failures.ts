import { dirname, join } from "node:path";
import {
  encodeFailureRequest,
  type FailureRequest,
  type Settled,
} from "@destiny/core/service/interface/failure-operation";
import { type FailureAction, numberOfFailure } from "@destiny/core/service/interface/failures";
import { decodeUtf8 } from "@destiny/core/wire/utf8";
import { CLUSTER_FILES } from "@destiny/node/configuration/cluster-files";
import { readExportKey } from "@destiny/operator/export/administrator-key";
import { isThere } from "@destiny/system/files/read-text";
import { Argument, Command } from "commander";
import type { Connection, FailurePage } from "destiny";
import { type ClientOptions, descriptionPath, withClusterOptions } from "../../cluster/find-cluster.ts";
import { hasCode, useConnection } from "../../cluster/use-connection.ts";
import { deadlineOption, jsonOption } from "../../options/options.ts";
import { Failure, UsageError } from "../../output/failure.ts";
import { formatFailure } from "../../output/failure-text.ts";
import { interruption, pause } from "../../output/interruption.ts";
import { counted, printLine } from "../../output/print.ts";
import { write, writeJson } from "../../output/user-text.ts";

const EXAMPLES = `
Examples:
  destiny failures --dir cluster
  destiny failures repeat failure-17 --dir cluster
  destiny failures repeat --source job-7 --dir cluster             all failed entries of one job
  destiny failures dismiss --name remind --connect client.json --key admin.key

A repetition runs with the first caller, in the version that is in force. The failure stays until it succeeds.

An organisation's failures concern only its own administrators. Every administrator sees those of recurring commands, and of callers
without an administrator. Repeating or dismissing those takes the same command from as many administrators as a change needs, but one
is enough to repeat the service's own work.

Exit status 1 if repeat or dismiss finds no such failure.`;

/** The pause while earlier repetitions have yet to run. */
const BUSY_MILLIS = 200;

interface FailuresOptions extends ClientOptions, Pick<FailureRequest, "name" | "source" | "after"> {
  readonly all?: true;
  readonly json?: true;
}

/** `destiny failures`: lists, repeats and dismisses the work that has failed while no client waited. */
export function failuresCommand(): Command {
  const command = new Command("failures")
    .description("list, repeat or dismiss the scheduled commands and other background work that has failed")
    .addArgument(
      new Argument("[action]", "what to do").choices(["list", "repeat", "dismiss"]).default("list"),
    )
    .argument("[id]", "one failure, such as failure-17")
    .option("--name <name>", "the failures of this command or job")
    .option("--source <id>", "the failures of the job or scheduled command with this id")
    .option("--all", "repeat or dismiss all failures that the key may see")
    .option("--after <id>", "only the failures after this one");
  return withClusterOptions(command)
    .option("--key <file>", `an administrator's key (default: ${CLUSTER_FILES.adminKey} beside client.json)`)
    .addOption(deadlineOption("give up after this long without an answer"))
    .addOption(jsonOption())
    .addHelpText("after", EXAMPLES)
    .action(failures);
}

async function failures(
  action: FailureRequest["action"],
  id: string | undefined,
  options: FailuresOptions,
): Promise<void> {
  const { name, source, after, all, json = false } = options;
  for (const each of [id, after])
    if (each !== undefined && numberOfFailure(each) === undefined)
      throw new UsageError(`${each} is not the id of a failure, such as failure-17`);
  if (action !== "list" && (id ?? name ?? source ?? all) === undefined)
    throw new UsageError(`${action} which failures? Give an id, --name, --source or --all`);
  const selection = { id, name, source, after };
  await useConnection(
    options,
    async (db) =>
      action === "list"
        ? printPage(await ask(db, { action, ...selection }), json)
        : printSettled(action, await settle(db, { action, ...selection }), json),
    readExportKey(keyPathOf(options)),
  ).catch(explain);
}

function keyPathOf(options: ClientOptions): string {
  const path = options.key ?? join(dirname(descriptionPath(options)), CLUSTER_FILES.adminKey);
  if (options.key !== undefined || isThere(path)) return path;
  throw new UsageError("only an administrator may see failures: give the key with --key FILE");
}

function ask<Answer>(db: Connection, request: FailureRequest): Promise<Answer> {
  const decode = (bytes: Uint8Array): Answer => JSON.parse(decodeUtf8(bytes));
  return db.execute(() => ({ bytes: encodeFailureRequest(request) }), { encoding: "json", decode });
}

function explain(error: unknown): never {
  const need = "needs a service of your own at feature level 10";
  if (hasCode(error, "UNKNOWN_OPERATION")) throw new Failure(`this cluster keeps no failures: that ${need}`);
  if (!hasCode(error, "NOT_ADMITTED")) throw error;
  throw new Failure(`the cluster refuses this key: give an administrator's key. This command ${need}`);
}

/** Goes through all pages. */
async function settle(db: Connection, request: FailureRequest): Promise<Omit<Settled, "isBusy" | "next">> {
  const total = { done: 0, waiting: 0 };
  for (let { after } = request; ;) {
    const { done, waiting, threshold, isBusy, next } = await ask<Settled>(db, { ...request, after });
    total.done += done;
    total.waiting += waiting;
    if (next === null && !isBusy) return { ...total, threshold };
    after = next ?? undefined;
    if (isBusy) await pause(BUSY_MILLIS, interruption());
    interruption().throwIfAborted();
  }
}

function printPage(page: FailurePage, json: boolean): Promise<void> {
  if (json) return writeJson(page, 2);
  const blocks = page.failures.map(formatFailure);
  if (blocks.length === 0) blocks.push("There is no failure that this key may see.");
  if (page.next !== null) blocks.push(`For the next page, add --after ${page.next}`);
  return write(`${blocks.join("\n")}\n`);
}

async function printSettled(
  action: FailureAction,
  { done, waiting, threshold }: Awaited<ReturnType<typeof settle>>,
  json: boolean,
): Promise<void> {
  if (json) await writeJson({ done, waiting, threshold }, 2);
  if (done + waiting === 0) throw new Failure("there is no such failure that this key may see");
  if (json) return;
  if (done > 0 && action === "dismiss") printLine(`Dismissed ${counted(done, "failure")}.`);
  else if (done > 0)
    printLine(`Repeating ${counted(done, "failure")}. Whatever fails again stays in the list.`);
  if (waiting > 0)
    printLine(
      `Noted for ${counted(waiting, "failure")}: ${threshold} administrators must give this command.`,
    );
}
