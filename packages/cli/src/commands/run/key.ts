import { fstatSync, readFileSync } from "node:fs";
import { unlessFailing } from "@destiny/core/kernel/thrown";
import { createClientKey, readClientId } from "@destiny/node/configuration/key-files";
import { isThere } from "@destiny/system/files/read-text";
import { lineEndOf } from "@destiny/system/files/saved-text";
import { Command } from "commander";
import { jsonOption } from "../../options/options.ts";
import { UsageError } from "../../output/failure.ts";
import { invocation } from "../../output/invocation.ts";
import { printJson, printLine } from "../../output/print.ts";

const OUTPUT = "/proc/self/fd/1";
const LIST_BYTES_MAX = 67_108_864;

const EXAMPLES = `
Examples:
  destiny key new alice.key >> clients.txt      makes a key, and adds its id to a list for init --clients
  destiny key new ada.key >> admins.txt         likewise for an administrator: see destiny admins --help
  destiny key show cluster/client.key

The file is secret, so key new lists it in the .gitignore beside it, unless git ignores it already.
The id is public: it is db.id at the client, and context.caller in a service.`;

interface KeyOptions {
  readonly json?: true;
}

/** `destiny key`: makes a client's key, and prints the id of a key. */
export function keyCommand(): Command {
  const make = new Command("new")
    .description("write a new client key to a file, and print its id")
    .argument("<file>", "where to write the key; must not exist")
    .addOption(jsonOption())
    .action(makeKey);
  const show = new Command("show")
    .description("print the id of a client key")
    .argument("<file>", "a file that destiny key new or destiny init has written")
    .addOption(jsonOption())
    .action(showKey);
  return new Command("key")
    .description("make the key of a client or an administrator, or print the id of one")
    .addCommand(make)
    .addCommand(show)
    .addHelpText("after", EXAMPLES);
}

function makeKey(file: string, options: KeyOptions): void {
  if (isThere(file)) throw new UsageError(`${file} exists, and a key is never overwritten: name a new file`);
  printId(createClientKey(file), options);
}

function showKey(file: string, options: KeyOptions): void {
  if (!isThere(file)) throw new UsageError(`${file} is missing: make a key with destiny key new FILE`);
  printId(readClientId(file), options);
}

function printId(id: string, { json }: KeyOptions): void {
  if (json) printJson({ id });
  else if (!printIntoList(id)) printLine(id);
}

/**
 * Serves `>> LIST`: prints the id with the line ends of the list, and on a line of its own
 * unless a script has begun that line. Returns false if the output is no file that can be read, as under macOS.
 */
function printIntoList(id: string): boolean {
  const found = invocation().stdout === process.stdout ? fstatSync(1) : undefined;
  const bytes = found?.isFile() && found.size <= LIST_BYTES_MAX && unlessFailing(() => readFileSync(OUTPUT));
  if (!bytes) return false;
  const list = new TextDecoder().decode(bytes);
  const lastLine = list.slice(list.lastIndexOf("\n") + 1);
  const isComplete = /[\da-f]{64}|^#/i.test(lastLine) && !/[\s,;=]$/.test(lastLine);
  const lineEnd = lineEndOf(list);
  process.stdout.write(`${isComplete ? lineEnd : ""}${id}${lineEnd}`);
  return true;
}
