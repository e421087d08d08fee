import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { digestOfProgram } from "@destiny/runtime/loading/program-digest";
import { traceProgram } from "@destiny/runtime/loading/program-trace";
import { hasDigest } from "@destiny/runtime/program/version-file/version-digest";

/** The digest that a genesis names for a program. */
export function pinnedDigestOf(program: string): string {
  return digestOfProgram(program, { execArgv: process.execArgv });
}

/** Throws {@link ConfigurationError} if the genesis names the digest of another program. */
export function checkPinnedProgram({ programDigest }: Genesis, program: string): void {
  if (programDigest === undefined) return;
  const digest = pinnedDigestOf(program);
  if (digest === programDigest) return;
  if (hasDigest(traceProgram(program, { execArgv: process.execArgv }), programDigest)) return;
  throw new ConfigurationError(
    `the genesis names the program with the digest ${programDigest}, and ${program} has ${digest}: ` +
      "get the same files and packages as the other founders, or have the genesis assembled again. " +
      "A program that differs between platforms needs destiny assemble --no-pin-program",
  );
}
