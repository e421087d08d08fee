import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { errorText } from "@destiny/core/kernel/thrown";
import { HAS_FROZEN_INTRINSICS } from "@destiny/runtime/determinism/portable/language-options";
import { Command, CommanderError } from "commander";
import { actAsFolderOwner } from "./options/folder-owner.ts";
import { asTyped, COMMAND_GROUPS, type CommandName } from "./output/command-name.ts";
import { EXIT, UsageError } from "./output/failure.ts";
import { FIRST_HELP } from "./output/first-help.ts";
import { invocation, type Streams, withStreams } from "./output/invocation.ts";
import { note } from "./output/print.ts";
import { OutputClosed, watchOutput } from "./output/watch-output.ts";
import { VERSION } from "./version.ts";

/**
 * The loader of each command. Commands are loaded on demand, because most need no simulator, store or
 * cryptography.
 */
const COMMANDS: Readonly<Record<CommandName, () => Promise<Command>>> = {
  create: async () => (await import("./commands/develop/create.ts")).createCommand(),
  dev: async () => (await import("./commands/develop/dev.ts")).devCommand(),
  build: async () => (await import("./commands/develop/build.ts")).buildCommand(),
  up: async () => (await import("./commands/run/up.ts")).upCommand(),
  demo: async () => (await import("@destiny/commands/demo/demo")).demoCommand(),
  init: async () => (await import("./commands/run/init.ts")).initCommand(),
  key: async () => (await import("./commands/run/key.ts")).keyCommand(),
  keys: async () => (await import("./commands/run/keys.ts")).keysCommand(),
  assemble: async () => (await import("./commands/found/assemble.ts")).assembleCommand(),
  accept: async () => (await import("./commands/found/accept.ts")).acceptCommand(),
  start: async () => (await import("./commands/run/start.ts")).startCommand(),
  install: async () => (await import("./commands/run/install.ts")).installCommand(),
  signer: async () => (await import("./commands/run/signer.ts")).signerCommand(),
  "roll-back": async () => (await import("./commands/run/roll-back.ts")).rollBackCommand(),
  export: async () => (await import("./commands/back-up/export.ts")).exportCommand(),
  replace: async () => (await import("./commands/change/members.ts")).replaceCommand(),
  rotate: async () => (await import("./commands/change/members.ts")).rotateCommand(),
  add: async () => (await import("./commands/change/members.ts")).addCommand(),
  remove: async () => (await import("./commands/change/members.ts")).removeCommand(),
  move: async () => (await import("./commands/change/members.ts")).moveCommand(),
  organisations: async () => (await import("./commands/change/organisations.ts")).organisationsCommand(),
  admins: async () => (await import("./commands/change/admins.ts")).adminsCommand(),
  clients: async () => (await import("./commands/change/clients.ts")).clientsCommand(),
  issuers: async () => (await import("./commands/users/issuers.ts")).issuersCommand(),
  users: async () => (await import("./commands/users/users.ts")).usersCommand(),
  "sealing-keys": async () => (await import("./commands/users/sealing-keys.ts")).sealingKeysCommand(),
  history: async () => (await import("./commands/change/history.ts")).historyCommand(),
  access: async () => (await import("./commands/change/access.ts")).accessCommand(),
  quota: async () => (await import("./commands/change/quota.ts")).quotaCommand(),
  upgrade: async () => (await import("./commands/change/upgrade.ts")).upgradeCommand(),
  approve: async () => (await import("./commands/change/approve.ts")).approveCommand(),
  change: async () => (await import("./commands/change/change.ts")).changeCommand(),
  gateway: async () => (await import("./commands/gateway/gateway.ts")).gatewayCommand(),
  "import-etcd": async () => (await import("./commands/store/import-etcd.ts")).importEtcdCommand(),
  put: async () => (await import("./commands/store/put.ts")).putCommand(),
  get: async () => (await import("./commands/store/get.ts")).getCommand(),
  del: async () => (await import("./commands/store/del.ts")).delCommand(),
  txn: async () => (await import("./commands/store/txn.ts")).txnCommand(),
  watch: async () => (await import("./commands/store/watch.ts")).watchCommand(),
  lease: async () => (await import("./commands/store/lease.ts")).leaseCommand(),
  lock: async () => (await import("./commands/store/lock.ts")).lockCommand(),
  call: async () => (await import("./commands/service/call.ts")).callCommand(),
  upload: async () => (await import("./commands/service/upload.ts")).uploadCommand(),
  download: async () => (await import("./commands/service/download.ts")).downloadCommand(),
  import: async () => (await import("./commands/service/import.ts")).importCommand(),
  events: async () => (await import("./commands/service/events.ts")).eventsCommand(),
  messages: async () => (await import("./commands/service/messages.ts")).messagesCommand(),
  failures: async () => (await import("./commands/service/failures.ts")).failuresCommand(),
  verify: async () => (await import("./commands/inspect/verify.ts")).verifyCommand(),
  status: async () => (await import("./commands/inspect/status.ts")).statusCommand(),
  data: async () => (await import("./commands/inspect/data.ts")).dataCommand(),
  mirror: async () => (await import("./commands/service/mirror.ts")).mirrorCommand(),
  follow: async () => (await import("./commands/inspect/follow.ts")).followCommand(),
  audit: async () => (await import("./commands/inspect/audit.ts")).auditCommand(),
  versions: async () => (await import("./commands/inspect/versions.ts")).versionsCommand(),
  calls: async () => (await import("./commands/inspect/calls.ts")).callsCommand(),
  rows: async () => (await import("./commands/inspect/rows.ts")).rowsCommand(),
  bench: async () => (await import("@destiny/commands/measure/bench")).benchCommand(),
  load: async () => (await import("@destiny/commands/measure/load")).loadCommand(),
  check: async () => (await import("@destiny/commands/measure/check")).checkCommand(),
  sim: async () => (await import("@destiny/commands/measure/sim")).simCommand(),
  "sim-slow": async () => (await import("@destiny/commands/measure/sim-slow")).simSlowCommand(),
  "sim-crowd": async () => (await import("@destiny/commands/measure/sim-crowd")).simCrowdCommand(),
  "sim-links": async () => (await import("@destiny/commands/measure/sim-links")).simLinksCommand(),
  view: async () => (await import("@destiny/commands/measure/view")).viewCommand(),
  experiment: async () => (await import("@destiny/commands/evaluate/experiment")).experimentCommand(),
  claims: async () => (await import("@destiny/commands/evaluate/claims")).claimsCommand(),
  inspect: async () => (await import("./commands/inspect/inspect.ts")).inspectCommand(),
  compact: async () => (await import("./commands/run/compact.ts")).compactCommand(),
  migrate: async () => (await import("./commands/run/migrate.ts")).migrateCommand(),
  "build-native": async () => (await import("./commands/run/build-native.ts")).buildNativeCommand(),
};

/** Runs the command line with these streams, and returns its exit status: 0 done, 1 failed, 2 wrong usage. */
export function run(args: readonly string[], streams: Streams = process): Promise<number> {
  return withStreams(streams, () => parseAndRun(args));
}

/** Node replaces bytes that are not UTF-8 by U+FFFD, so different keys would become one. */
function refuseReplacedLetters(args: readonly string[]): void {
  const index = args.findIndex((each) => each.includes("\ufffd"));
  if (index === -1) return;
  throw new UsageError(
    `argument ${index + 1} is not UTF-8, or has U+FFFD: set the terminal to UTF-8, or save the script as UTF-8`,
  );
}

async function parseAndRun(args: readonly string[]): Promise<number> {
  const lostOutput = watchOutput();
  const errors = new Set<unknown>();
  try {
    refuseReplacedLetters(args);
    const words = withoutUnknownHelp(args);
    const program = await programFor(words);
    await program.parseAsync(words, { from: "user" });
  } catch (error) {
    errors.add(error);
  }
  const lost = await lostOutput();
  if (lost !== undefined) errors.add(lost);
  if (errors.size === 0) return Number(invocation().exitCode ?? EXIT.done);
  return Math.max(...[...errors].map(statusOf));
}

/** For `help` with an unknown command, the parser would print the general help, and not name the word. */
function withoutUnknownHelp(args: readonly string[]): readonly string[] {
  const [first, name = "help"] = args;
  const isKnown = name === "help" || name.startsWith("-") || Object.hasOwn(COMMANDS, name);
  return first === "help" && !isKnown ? [name] : args;
}

/** Builds the command line with the command that the arguments name, or with all commands. The reference is generated from it. @public */
export async function programFor(args: readonly string[]): Promise<Command> {
  const program = new Command("destiny")
    .description("Byzantine fault-tolerant replication: clusters, clients, measurements.")
    .version(VERSION)
    .showSuggestionAfterError()
    .commandsGroup("Help:")
    .helpCommand("help [command]", "what a command does, with examples");
  const listsAll = args.includes("--all");
  if (!listsAll) program.configureHelp({ formatHelp: () => FIRST_HELP });
  const [first = ""] = args;
  const needsNone = ["--version", "-V", "--help", "-h"].includes(first) && !listsAll;
  const needsAll = !Object.hasOwn(COMMANDS, first) && !needsNone;
  for (const [heading, names] of Object.entries(COMMAND_GROUPS)) {
    for (const name of names) {
      if (first === name || needsAll) program.addCommand((await COMMANDS[name]()).helpGroup(heading));
    }
  }
  setUpOutput(program);
  return program.hook("preAction", (_, command) => actAsFolderOwner(command));
}

/**
 * Configures a command and its subcommands: help is wrapped, and an error is printed as one line and then
 * thrown.
 */
function setUpOutput(command: Command): void {
  command.exitOverride().configureOutput({
    writeOut: (text) => void invocation().stdout.write(wrapProse(asTyped(text), helpWidth())),
    writeErr: (text) => void invocation().stderr.write(wrapProse(asTyped(text), helpWidth())),
    outputError: (text) => {
      const line = text
        .trim()
        .replace(/^error: /, "")
        .replaceAll(/\s*\n\s*/g, " ");
      const path = pathOf(command);
      const end = /[.?)]$/.test(line) ? "" : ".";
      // An error is never wrapped, because programs read it too.
      invocation().stderr.write(asTyped(`${path}: ${line}${end} See ${path} --help.\n`));
    },
  });
  for (const each of command.commands) setUpOutput(each);
}

/** The words that invoke a command, such as `destiny lease grant`. */
function pathOf(command: Command): string {
  return command.parent === null ? command.name() : `${pathOf(command.parent)} ${command.name()}`;
}

function statusOf(error: unknown): number {
  if (error instanceof CommanderError) return error.exitCode === 0 ? EXIT.done : EXIT.usage;
  if (error instanceof OutputClosed) return EXIT.done;
  const usage = error instanceof UsageError || error instanceof ConfigurationError || isConfiguration(error);
  const message = messageOf(error);
  note(`destiny: ${message.replaceAll(/\s*\n\s*/g, " ")}`);
  if (process.env["DESTINY_DEBUG"] !== undefined && error instanceof Error) {
    invocation().stderr.write(`${error.stack}\n`);
  }
  return usage ? EXIT.usage : EXIT.failed;
}

/** Some libraries extend built-in objects while they load. Commands that load none of them work with frozen built-ins. */
function messageOf(error: unknown): string {
  if (!(HAS_FROZEN_INTRINSICS && error instanceof TypeError)) return errorText(error);
  return `${errorText(error)}: run this command without Node's --frozen-intrinsics, which may be in NODE_OPTIONS`;
}

/**
 * Whether the error is a `ReplicaStartError` about the configuration. Tests a field, to avoid loading that
 * class's module.
 */
function isConfiguration(error: unknown): boolean {
  return error instanceof Error && "configuration" in error && error.configuration === true;
}

/** The widest line of prose in the help. */
const WIDTH_MAX = 100;
/** The width without a terminal, which is also commander's default. */
const WIDTH = 80;

function helpWidth(): number {
  return Math.min(invocation().stdout.columns ?? WIDTH, WIDTH_MAX);
}

/** Wraps prose to `width`. Paragraphs with an indented line are lists or examples, and stay as they are. */
export function wrapProse(text: string, width: number): string {
  return text
    .split("\n\n")
    .map((part) => (/^[ \t]/m.test(part) ? part : wrap(part, width)))
    .join("\n\n");
}

/** Wraps one paragraph, and keeps the line ends before and after it. */
function wrap(paragraph: string, width: number): string {
  const [, before = "", words = "", after = ""] = /^(\n*)(.*?)(\n*)$/s.exec(paragraph) ?? [];
  const lines = [""];
  for (const word of words.split(/\s+/)) {
    const line = lines.at(-1) ?? "";
    if (line === "") lines[lines.length - 1] = word;
    else if (line.length + 1 + word.length <= width) lines[lines.length - 1] = `${line} ${word}`;
    else lines.push(word);
  }
  return `${before}${lines.join("\n")}${after}`;
}
