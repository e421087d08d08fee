// Root would leave files in another user's folder that this user cannot change, and would follow that user's links
// and run that user's code. So every command that root runs on such a folder first becomes the folder's owner.
import { accessSync, constants, lstatSync, type Stats, statSync } from "node:fs";
import { userInfo } from "node:os";
import { dirname, resolve } from "node:path";
import { errorText, unlessFailing } from "@destiny/core/kernel/thrown";
import type { Command } from "commander";
import { UsageError } from "../output/failure.ts";
import { invocation } from "../output/invocation.ts";
import { note } from "../output/print.ts";

const ROOT = 0;
const NO_GROUP = 65_534;

/** An argument or option names a path if its placeholder has one of these words. */
const PATH_WORDS = /\b(files?|folders?|module|export|source)\b/;

/** Options that name a file which no command changes. Their folders do not decide which user runs the command. */
const ONLY_READ = new Set([
  ...["--program", "--protocol", "--with", "--from", "--cluster", "--genesis", "--cards"],
  ...["--clients", "--access", "--signer", "--evidence", "--policy", "--certificates"],
  ...["--bridge", "--bridge-node", "--next"],
  ...["--key", "--client-key", "--former-key", "--sealing-key", "--certificate", "--token-file"],
  ...["--cert-file", "--key-file", "--trusted-ca-file", "--etcd-cafile", "--etcd-certfile", "--etcd-keyfile"],
]);

/** A folder of a user other than root. */
interface Owned {
  readonly path: string;
  readonly uid: number;
  readonly gid: number;
}

/**
 * If this process is root's and the command works in another user's folder, makes it that user's process for good.
 * Throws {@link UsageError} if that is not possible.
 */
export function actAsFolderOwner(command: Command): void {
  if (process.geteuid?.() !== ROOT) return;
  const [owned, ...others] = workingPathsOf(command).flatMap(ownersOf);
  if (owned === undefined) return;
  const other = others.find(({ uid }) => uid !== owned.uid);
  if (other !== undefined)
    throw new UsageError(
      `${describe(owned)}, and ${describe(other)}. Root acts as the owner of a command's folders, so name the folders of one user only`,
    );
  const refuse = (reason: string): never => {
    throw new UsageError(
      `${describe(owned)}, and root cannot act as that user, because ${reason}: run this command with sudo -u '#${owned.uid}'`,
    );
  };
  if (command.name() === "lock") refuse("the locked command would lose root's rights too");
  if (invocation() !== process) refuse("the command runs inside another program");
  const inputs = inputsOf(command);
  try {
    become(owned);
    accessSync(new URL("../../dist/main.js", import.meta.url), constants.R_OK);
    accessSync(process.execPath, constants.X_OK);
  } catch (error) {
    throw new UsageError(
      `${describe(owned)}, and root cannot act as that user (${errorText(error)}): run this command as that user, with a Node and a Destiny that this user can read`,
    );
  }
  const unreadable = inputs.find((path) => !isReadable(path));
  if (unreadable !== undefined)
    throw new UsageError(
      `${describe(owned)}, so this command runs as that user, who cannot read ${unreadable}: name a copy that the user can read`,
    );
  note(`destiny: ${describe(owned)}, so this command runs as that user`);
}

/** The existing files that the options of {@link ONLY_READ} name. */
function inputsOf(command: Command): string[] {
  return command.options
    .filter(({ long = "" }) => ONLY_READ.has(long))
    .flatMap((option) => command.opts()[option.attributeName()])
    .filter((value) => typeof value === "string" && isReadable(value));
}

function isReadable(path: string): boolean {
  return unlessFailing(() => accessSync(path, constants.R_OK) ?? true) === true;
}

/** The files and folders that a command may change, or whose links and code it may follow. */
function workingPathsOf(command: Command): string[] {
  const options = command.opts();
  // These need root's rights. `install` takes no code from another user's file (code-file.ts).
  if (command.name() === "install" || (command.name() === "start" && options["attested"] === true)) return [];
  // `verify` only reads, and root is the one user who can read both an installed backup and an operator's folder.
  if (command.name() === "verify") return [options["out"] ?? []].flat();
  if (command.name() === "create") return command.args;
  const values = [
    ...command.registeredArguments.map(
      (each, at) => PATH_WORDS.test(each.name()) && command.processedArgs[at],
    ),
    ...command.options
      .filter(({ long = "", flags }) => !ONLY_READ.has(long) && PATH_WORDS.test(flags.replace(/^[^<[]*/, "")))
      .map((option) => options[option.attributeName()]),
  ];
  return values
    .flat()
    .filter((value) => typeof value === "string" && value !== "-" && !value.includes("://"));
}

/** The folder that a path names or lies in, or would be made in, and the links on the way, unless they are root's. */
function ownersOf(named: string): Owned[] {
  const found: [string, Stats][] = [];
  let hasFolder = false;
  for (let path = resolve(named); path !== dirname(path); path = dirname(path)) {
    const entry = unlessFailing(() => lstatSync(path));
    if (entry?.isSymbolicLink()) found.push([path, entry]);
    const target = hasFolder ? undefined : unlessFailing(() => statSync(path));
    if (!target?.isDirectory()) continue;
    found.push([path, target]);
    hasFolder = true;
  }
  return found.map(([path, { uid, gid }]) => ({ path, uid, gid })).filter(({ uid }) => uid !== ROOT);
}

function become({ uid, gid }: Owned): void {
  process.seteuid?.(uid);
  const account = unlessFailing(() => userInfo());
  process.seteuid?.(ROOT);
  // A user without an account gets the folder's group, but never root's.
  const group = account?.gid ?? (gid === ROOT ? NO_GROUP : gid);
  if (account) Reflect.get(process, "initgroups")(account.username, group);
  else process.setgroups?.([group]);
  process.setgid?.(group);
  process.setuid?.(uid);
  const name = account?.username ?? `${uid}`;
  Object.assign(process.env, { HOME: account?.homedir ?? "/", USER: name, LOGNAME: name });
}

function describe({ path, uid }: Owned): string {
  return `${path} belongs to user ${uid}`;
}
