import { resolve } from "node:path";
import { readClientKey } from "@destiny/node/configuration/key-files";
import { Command } from "commander";
import { deliverForAll } from "../../dev/dev-deliveries.ts";
import { DevFolder, type UserFiles } from "../../dev/dev-folder.ts";
import { FIRST_USER } from "../../dev/made-up-users.ts";
import { startVite } from "../../dev/vite-process.ts";
import { deliverOption, readDeliverFile } from "../../gateway/deliver-flag.ts";
import { withOption } from "../../options/founding-options.ts";
import { acceptChangedResultsOption, portOption, programOption } from "../../options/options.ts";
import { shellWord } from "../../output/command-name.ts";
import { interruption } from "../../output/interruption.ts";
import { formatPairs, printLine } from "../../output/print.ts";
import type { PageServer } from "../../up/page-server.ts";
import { prepare, serve } from "../run/up.ts";

const EXAMPLES = `
Examples:
  destiny dev --program service/tenders.ts --names acme globex
  npm run dev -- --port 3000        in a project of destiny create

A page on this machine can sign in as a made-up user with any of the service's roles.
Saved edits apply, and the data stays. To begin anew, stop the command and delete its folder.`;

interface DevOptions {
  readonly program: string;
  readonly names: readonly string[];
  readonly dir: string;
  readonly with?: string;
  readonly port?: number;
  readonly deliver?: string;
  readonly acceptChangedResults?: true;
}

/** `destiny dev`: runs a project's cluster and its Vite server until Ctrl-C. */
export function devCommand(): Command {
  return new Command("dev")
    .description("run a project's cluster and its Vite page until Ctrl-C")
    .addOption(programOption("").makeOptionMandatory())
    .option("--names <names...>", "the organisations; each gets a named key, an issuer and a sealing key", [
      "acme",
      "globex",
    ])
    .option("--dir <folder>", "the folder for the keys and the cluster", ".destiny")
    .addOption(withOption())
    .addOption(portOption("--port <port>", "the page's port (default: Vite's choice)"))
    .addOption(deliverOption())
    .addOption(acceptChangedResultsOption())
    .addHelpText("after", EXAMPLES)
    .action(dev);
}

async function dev({ names, dir, port, deliver, ...given }: DevOptions): Promise<void> {
  const signal = interruption();
  const folder = new DevFolder(dir, names);
  const receivers = await readDeliverFile(deliver);
  await using deliveries = new AsyncDisposableStack();
  const vite = await startVite(port, signal);
  try {
    const directory = resolve(folder.cluster);
    const options = { ...given, dir: directory, watch: true } as const;
    const founding = {
      clients: [folder.writeKeys()],
      named: true,
    } as const;
    const plan = folder.hasCluster ? options : { ...options, ...founding, issuer: folder.writeIssuers() };
    await prepare(directory, plan, signal);
    folder.allowPagesOf(vite.url);
    const announce = async (clusterPage: PageServer): Promise<void> => {
      await folder.admitNewKeys(signal);
      if (receivers !== undefined) await deliverForAll(folder, receivers, deliveries);
      const offer = folder.describe(vite.url);
      vite.offer(offer);
      const [user] = await folder.writeUsers(offer);
      if (user !== undefined)
        clusterPage.caller = {
          seed: readClientKey(user.key),
          certificate: user.certificate,
          description: `${FIRST_USER} of ${user.organisation}, with all roles`,
        };
      printLine(
        `\n${summaryOf(folder, vite.url, clusterPage.url, user)}\n\nSaved edits apply while this runs. Ctrl-C stops it, and keeps the data.`,
      );
    };
    await serve(directory, { ...options, announce }, AbortSignal.any([signal, vite.ended]));
    if (!signal.aborted) vite.ended.throwIfAborted();
  } finally {
    await vite.stop();
  }
}

function summaryOf(
  folder: DevFolder,
  page: string,
  clusterPage: string,
  user: UserFiles | undefined,
): string {
  const call = `destiny call NAME JSON --dir ${shellWord(folder.cluster)} --key`;
  const asUser = user && `${call} ${shellWord(user.key)} --certificate ${shellWord(user.certificate)}`;
  const key = shellWord(folder.keyOf(folder.names[0] ?? ""));
  return formatPairs([
    ["Your page:", page],
    ["Replicas and data:", clusterPage],
    ["Organisations:", folder.names.join(", ")],
    ["From a terminal:", `${call} ${key}`],
    ...(asUser ? [["With all roles:", asUser] as const] : []),
  ]);
}
