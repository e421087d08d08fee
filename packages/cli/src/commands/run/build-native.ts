import { addonBuilder, hasAddon } from "@destiny/crypto/native-addon";
import { spawnNodeSync } from "@destiny/system/process/start-node";
import { Command } from "commander";
import { Failure } from "../../output/failure.ts";
import { note, printLine } from "../../output/print.ts";

const EXAMPLES = `
Example: destiny build-native

The package has native code for the platform on which it was packed. On another platform a replica uses portable code, which verifies
signatures about four times slower, and BLS about twenty times. This command needs a C compiler, make, Python, and the right to write
into the installed package. Replicas use the native code from their next start on.`;

/** `destiny build-native`: compiles the native addon inside the installed package. */
export function buildNativeCommand(): Command {
  return new Command("build-native")
    .description("compile the native code for signatures on this machine")
    .addHelpText("after", EXAMPLES)
    .action(buildNative);
}

function buildNative(): void {
  if (hasAddon()) return printLine("the native code works on this machine already");
  note("compiling, which takes up to a minute");
  const { status, stdout } = spawnNodeSync([addonBuilder(), "--required"]);
  if (status !== 0) throw new Failure(stdout.trim());
  printLine("the native code is built: restart the replicas of this machine");
}
