import { existsSync, realpathSync } from "node:fs";
import { join, resolve } from "node:path";
import { Argument, Command } from "commander";
import { parseListenAddress } from "../../gateway/listen-address.ts";
import { installPart, type PartPlan } from "../../install/install-part.ts";
import { type Installed, installReplica } from "../../install/install-replica.ts";
import { checkSystem, PLACES, runTool } from "../../install/system.ts";
import { UNITS } from "../../install/units.ts";
import { jsonOption, programOption } from "../../options/options.ts";
import { UsageError } from "../../output/failure.ts";
import { formatPairs, note, printJson, printLine } from "../../output/print.ts";

const EXAMPLES = `
Examples:
  sudo destiny install --config replica --genesis cluster/genesis.json --program shop-1.json
  sudo destiny install --config replica-0 --program shop-1.json --auditor-key auditor.key
  sudo destiny install --program shop-2.json     installs new code, and restarts the replica
  sudo destiny install gateway --sign-in keys/sign-in.json -- --host-name a.example.org --trusted-proxy 127.0.0.1
  sudo destiny install gateway --key org.key --token-file token --deliver deliver.json
  sudo destiny install mirror --to postgres://mirror@db/reports --password-file password
  sudo destiny install follower --connect client.json --auditor-key auditor.key     on a machine without a replica

Run it in your project's folder, after npm ci. It copies Destiny and the version file to ${PLACES.code}, and
moves the replica's folder to ${PLACES.replica}. It is safe to repeat. A version file is only read. A module is built
first, which runs it as root.`;

const CONCLUSIONS: Readonly<Record<Installed["state"], string>> = {
  running: "The replica runs, and starts with this machine.",
  starting:
    "The replica is still starting, or waits for its signer or to become a member. Its log says which.",
  stopped: "The units are enabled. Nothing was started, because of --root.",
};

const PARTS = ["replica", "gateway", "follower", "mirror"] as const;
type PartName = (typeof PARTS)[number];

/** The options of each part, besides --root and --json. */
const OPTIONS: Readonly<Record<PartName, readonly string[]>> = {
  replica: ["config", "genesis", "cards", "program", "auditorKey", "follower"],
  gateway: ["connect", "metrics", "signIn", "key", "tokenFile", "sealingKey", "deliver"],
  follower: ["connect", "metrics", "auditorKey"],
  mirror: ["connect", "metrics", "auditorKey", "to", "passwordFile", "sealingKey"],
};

const COMMANDS = {
  gateway: async () => (await import("../gateway/gateway.ts")).gatewayCommand(),
  follower: async () => (await import("../inspect/follow.ts")).followCommand(),
  mirror: async () => (await import("../service/mirror.ts")).mirrorCommand(),
};

interface InstallOptions
  extends Pick<PartPlan, "connect" | "metrics" | "signIn" | "key" | "tokenFile" | "to" | "passwordFile"> {
  readonly sealingKey?: string;
  readonly deliver?: string;
  readonly config?: string;
  readonly genesis?: string;
  readonly cards?: readonly string[];
  readonly program?: string;
  readonly auditorKey?: string;
  readonly follower: boolean;
  readonly root?: string;
  readonly json?: true;
}

/** `destiny install`: runs a replica with its backup and follower, or a gateway, follower or mirror under systemd. */
export function installCommand(): Command {
  return new Command("install")
    .description(
      "install a replica with its backup and follower, or a gateway, follower or mirror under systemd",
    )
    .addArgument(new Argument("[part]", "what to install").choices(PARTS).default("replica"))
    .argument("[flags...]", "after --: further options of destiny gateway, follow or mirror")
    .option("--config <folder>", "the folder of a stopped replica (default: the installed replica)")
    .option(
      "--genesis <file>",
      "a genesis.json that a founder's folder first accepts, as with destiny accept",
    )
    .option(
      "--cards <files...>",
      "all founders' cards: the genesis must have no other member or administrator",
    )
    .addOption(programOption())
    .option(
      "--auditor-key <file>",
      "the auditor's key for backup, follower and mirror (default: auditor.key in the folder of --config, or a new key)",
    )
    .option("--no-follower", "replica: do not set up the follower that saves the history for audits")
    .option("--connect <file>", "the cluster's client.json, on a machine without a replica")
    .option(
      "--sign-in <file>",
      "gateway: the settings of sign-in, which are copied with the files that they name",
    )
    .option("--key <file>", "gateway: in place of --sign-in, the key that signs every call")
    .option("--token-file <file>", "gateway: with --key, the bearer tokens of its callers")
    .option(
      "--sealing-key <file>",
      "gateway or mirror: opens sealed values (default with --sign-in: sealing.key beside issuerFile)",
    )
    .option(
      "--deliver <file>",
      "gateway: with --key, the receivers of outgoing messages (default: as installed)",
    )
    .option("--to <file or URL>", "mirror: the database (default: as installed, or mirror.db)")
    .option("--password-file <file>", "mirror: a file with PostgreSQL's password")
    .option(
      "--metrics <host:port>",
      "where a gateway, follower or mirror serves /metrics (default: as installed, or on loopback)",
      parseListenAddress,
    )
    .option("--root <folder>", "write all files and users below this folder, and start nothing")
    .addOption(jsonOption())
    .addHelpText("after", EXAMPLES)
    .action(install);
}

async function install(
  part: PartName,
  flags: string[],
  options: InstallOptions,
  command: Command,
): Promise<void> {
  checkOptions(part, command);
  await checkFlags(part, flags);
  for (const file of [options.genesis, options.program, options.auditorKey]) {
    if (file !== undefined && !existsSync(file))
      throw new UsageError(`${file} is missing: see destiny install --help`);
  }
  const root = resolve(options.root ?? "/");
  if (root === "/") checkSystem();
  // The users of the units must be able to enter the new folders.
  process.umask(0o022);
  const systemctl = root === "/" ? (...args: readonly string[]) => runTool("systemctl", ...args) : undefined;
  const warn = (warning: string): void => note(`warning: ${warning}`);
  const plan = { ...options, project: realpathSync("."), root, systemctl, warn };
  const installed = await (part === "replica" ? installReplica(plan) : installPart({ ...plan, part, flags }));
  if (process.getuid?.() !== 0)
    warn("all files belong to you, because only root can give them to the users of the units");
  if (options.json) return printJson(installed);
  if ("identity" in installed) return printReplica(installed, root, options);
  printLine(
    formatPairs([
      ["folder", join(root, installed.folder)],
      ["settings", join(root, installed.settings)],
      ["log", `journalctl -u ${installed.unit}`],
      [
        "alert",
        `${installed.alert}, once Prometheus reads the rules and targets in ${join(root, PLACES.monitoring)}`,
      ],
    ]),
  );
  printLine(`\n${systemctl ? `The ${part} runs, and starts with this machine.` : CONCLUSIONS.stopped}`);
}

function checkOptions(part: PartName, command: Command): void {
  for (const option of command.options) {
    const name = option.attributeName();
    const takers = PARTS.filter((each) => OPTIONS[each].includes(name));
    if (command.getOptionValueSource(name) === "cli" && takers.length > 0 && !takers.includes(part))
      throw new UsageError(
        `${option.long} is not for a ${part}, but for destiny install ${takers.join(" or ")}`,
      );
  }
}

/** Lets the part's own command read the flags, so that a mistake does not show only in the journal. */
async function checkFlags(part: PartName, flags: string[]): Promise<void> {
  if (flags.length === 0) return;
  if (part === "replica") throw new UsageError("a replica takes no further flags: edit its replica.json");
  const split = flags.find((flag) => !/^[^\s"'\\]+$/.test(flag));
  if (split !== undefined)
    throw new UsageError(
      `systemd would not pass ${JSON.stringify(split)} on as one word: use systemctl edit for it`,
    );
  const command = (await COMMANDS[part]()).configureOutput({
    outputError: (text) => {
      throw new UsageError(text.replace(/^error: /, "").trim());
    },
  });
  const { operands, unknown } = command.parseOptions(flags);
  const [stray] = [...operands, ...unknown];
  if (stray !== undefined)
    throw new UsageError(`${stray} is no option of destiny ${command.name()}: see its --help`);
  if (command.getOptionValueSource("out") === "cli")
    throw new UsageError(
      "the unit can write only in its folder in /var/lib: leave out --out, and mount another disk there",
    );
  const own = [...OPTIONS[part], "listenMetricsUrls", "key"];
  const taken = command.options.find(
    (each) =>
      own.includes(each.attributeName()) && command.getOptionValueSource(each.attributeName()) === "cli",
  );
  if (taken !== undefined)
    throw new UsageError(
      `the installation sets ${taken.long}: use an option of destiny install, before the --`,
    );
}

function printReplica(installed: Installed, root: string, options: InstallOptions): void {
  const history = installed.units.includes(UNITS.follower)
    ? `saved in ${join(root, PLACES.history)}, for audits`
    : "NOT saved on this machine: an audit needs a follower on another one";
  printLine(
    formatPairs([
      ["identity", installed.identity],
      [
        "replica",
        `${join(root, PLACES.replica)}, ${installed.isNew ? `moved from ${options.config}` : "as before"}`,
      ],
      ["code", join(root, PLACES.code)],
      ["backup", `daily into ${join(root, PLACES.backups)}, which keeps the last 14`],
      ["history", history],
      ["log", `journalctl -u ${UNITS.replica}`],
      ["status", `destiny status --connect ${join(root, PLACES.description)}`],
    ]),
  );
  printLine(`\n${CONCLUSIONS[installed.state]}`);
}
