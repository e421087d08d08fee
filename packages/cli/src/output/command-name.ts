import { accessSync, constants } from "node:fs";
import { delimiter, dirname, join, relative } from "node:path";
import { shellWord } from "@destiny/system/process/shell-word";

/** The headings of `destiny help --all`, each with its commands. */
export const COMMAND_GROUPS = {
  "Develop an application:": ["create", "dev", "build"],
  "Run a cluster:": [
    "up",
    "demo",
    "init",
    "key",
    "keys",
    "start",
    "install",
    "signer",
    "roll-back",
    "compact",
    "migrate",
    "build-native",
  ],
  "Found a cluster without a dealer:": ["assemble", "accept"],
  "Back it up:": ["export"],
  "Change its members, clients and versions:": [
    "organisations",
    "replace",
    "rotate",
    "add",
    "remove",
    "move",
    "admins",
    "clients",
    "access",
    "history",
    "quota",
    "upgrade",
    "approve",
    "change",
  ],
  "Manage the users of an organisation:": ["issuers", "users", "sealing-keys"],
  "Use its key-value store:": ["put", "get", "del", "txn", "watch", "lease", "lock", "import-etcd"],
  "Use a service of your own:": [
    "call",
    "events",
    "messages",
    "failures",
    "upload",
    "download",
    "import",
    "mirror",
  ],
  "Use it from any language:": ["gateway"],
  "Look at it:": ["status", "data", "inspect", "verify", "follow", "audit", "calls", "rows", "versions"],
  "Measure and test:": ["bench", "load", "check", "sim", "sim-links", "sim-slow", "sim-crowd", "view"],
  "Evaluate the protocols as the paper does:": ["experiment", "claims"],
} as const;

export type CommandName = (typeof COMMAND_GROUPS)[keyof typeof COMMAND_GROUPS][number];

/** The facts from which follows how the user starts this program. */
export interface Caller {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The user's working directory. */
  readonly directory: string;
  readonly script: string;
}

const NAME = "destiny";
/**
 * The folder where npm puts a project's commands. It is in the PATH of programs that npm runs, but not in the
 * user's PATH.
 */
const PROJECT_COMMANDS = join("node_modules", ".bin");
const MENTION = new RegExp(
  `(?<!npx )\\b${NAME} (?=(${Object.values(COMMAND_GROUPS).flat().join("|")}|help|COMMAND|--help|--version|\\[options\\] \\[command)\\b(?!:))`,
  "g",
);

let own: string | undefined;

/**
 * Rewrites the commands in a text as this user must type them. Messages, help and tables say `destiny up`,
 * but in a clone or a project the shell needs `npx destiny up`.
 */
export function asTyped(text: string): string {
  const command = ownCommand();
  return command === NAME ? text : text.replaceAll(MENTION, `${command} `);
}

/** The words with which this user runs this program. */
export function ownCommand(): string {
  own ??= commandNameOf({
    env: process.env,
    directory: process.env["INIT_CWD"] ?? process.cwd(),
    script: process.argv[1] ?? NAME,
  });
  return own;
}

/** The command by which the user's shell finds this program. */
export function commandNameOf({ env, directory, script }: Caller): string {
  const folders = (env["PATH"] ?? "").split(delimiter).filter((folder) => !folder.endsWith(PROJECT_COMMANDS));
  if (folders.some((folder) => folder !== "" && isCommand(join(folder, NAME)))) return NAME;
  // Outside a project, npx would fetch the registry's unrelated package of this name.
  if (isInProject(directory)) return `npx ${NAME}`;
  const near = relative(directory, script);
  return `node ${shellWord(near.startsWith("..") ? script : near)}`;
}

export { shellWord };

function isInProject(directory: string): boolean {
  if (isCommand(join(directory, PROJECT_COMMANDS, NAME))) return true;
  const parent = dirname(directory);
  return parent !== directory && isInProject(parent);
}

function isCommand(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
