import { once } from "node:events";
import { existsSync } from "node:fs";
import { constants } from "node:os";
import { fileURLToPath } from "node:url";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { STOP_SIGNALS } from "@destiny/node/process/stop-requests";
import type { SignerCard } from "@destiny/signer/card";
import { spawnNode } from "@destiny/system/process/start-node";

/** The signer's programs, relative to the folder of all packages. Only the second one has BLS. */
const PROGRAMS: Readonly<Record<SignerCard["scheme"], string>> = {
  list: "signer/dist/destiny-signer.mjs",
  multisig: "crypto/dist/trusted/external-main.js",
};

/**
 * Code that is preloaded into the signer's process, and ends that process when its standard input closes. The
 * pipe closes however the parent ends, even by SIGKILL.
 */
const END_WITH_PARENT = 'process.stdin.on("close",()=>process.kill(process.pid)).resume().unref()';

/** A shell's exit status for a program that a signal has ended is this plus the signal's number. */
const SIGNAL_EXIT_BASE = 128;

/**
 * Runs the signer's program in a process of its own, so that this process never holds the signer's keys.
 * Passes stop signals on, and resolves with the program's exit status. The program writes its errors to this
 * process's standard error, and ends when this process does.
 */
export async function runSignerProgram(
  scheme: SignerCard["scheme"],
  args: readonly string[],
  output: "inherit" | "ignore",
): Promise<number> {
  const program = fileURLToPath(new URL(`../../../${PROGRAMS[scheme]}`, import.meta.url));
  if (!existsSync(program))
    throw new ConfigurationError(`${program} is missing: run npm run build, or install Destiny again`);
  const preload = `--import=data:text/javascript,${END_WITH_PARENT}`;
  const child = spawnNode([preload, program, ...args], { stdio: ["pipe", output, "inherit"] });
  const forward = (signal: NodeJS.Signals): void => void child.kill(signal);
  for (const name of STOP_SIGNALS) process.on(name, forward);
  // Ignore SIGUSR1. Without a listener, that signal opens Node's debugger to every user of the machine, and
  // this process runs as the signer's user.
  process.on("SIGUSR1", () => {});
  try {
    const [code, signal] = (await once(child, "exit")) as [number | null, NodeJS.Signals];
    return code ?? SIGNAL_EXIT_BASE + constants.signals[signal];
  } finally {
    for (const name of STOP_SIGNALS) process.off(name, forward);
  }
}
