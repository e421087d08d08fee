import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { digestOfProgram } from "@destiny/runtime/loading/program-digest";
import { traceProgram } from "@destiny/runtime/loading/program-trace";
import { hasDigest } from "@destiny/runtime/program/version-file/version-digest";

/** The digest that a genesis names for a program. */
export function pinnedDigestOf(program: string): string {
  return digestOfProgram(program, { execArgv: process.execArgv });
}

/** False if the genesis names the digest of another program. */
export function isPinnedProgram({ programDigest }: Genesis, program: string): boolean {
  if (programDigest === undefined || pinnedDigestOf(program) === programDigest) return true;
  return hasDigest(traceProgram(program, { execArgv: process.execArgv }), programDigest);
}

/** Throws {@link ConfigurationError} if the genesis names the digest of another program. */
export function checkPinnedProgram(genesis: Genesis, program: string): void {
  if (isPinnedProgram(genesis, program)) return;
  throw new ConfigurationError(
    `the genesis names the program with the digest ${genesis.programDigest}, and ${program} has ${pinnedDigestOf(program)}: ` +
      "get the same files and packages as the other founders, or have the genesis assembled again. " +
      "A program that differs between platforms needs destiny assemble --no-pin-program",
  );
}
