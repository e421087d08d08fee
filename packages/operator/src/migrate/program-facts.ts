import { once } from "node:events";
import { resolve } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { VersionRules } from "@destiny/node/genesis/older-data";
import { LOAD_MILLIS_MAX } from "@destiny/runtime/loading/program-trace";
import { forkNode } from "@destiny/system/process/start-node";

/** Tests import this module as TypeScript, which a child process cannot run. */
const CHILD = new URL("../../dist/migrate/program-main.js", import.meta.url);

/** What a migration must know of a program. */
export interface ProgramFacts {
  /** The oldest first. */
  readonly versions: readonly VersionRules[];
  /** The members with which the newest version converts data, calls or events. */
  readonly conversions: readonly string[];
}

/** The message of the child process. */
export type ProgramAnswer = ProgramFacts | { readonly failure: string };

/**
 * Loads a program with this version of Destiny in a child process, and creates none of its services. Throws
 * {@link ConfigurationError} if it cannot be loaded.
 */
export async function readProgramFacts(file: string): Promise<ProgramFacts> {
  const child = forkNode(CHILD, [resolve(file)], {
    stdio: ["ignore", "ignore", "ignore", "ipc"],
    execArgv: [],
    timeout: LOAD_MILLIS_MAX,
    killSignal: "SIGKILL",
  });
  let answer = { failure: `${file} ends or hangs while it is loaded` } as ProgramAnswer;
  child.on("message", (message: ProgramAnswer) => {
    answer = message;
  });
  await once(child, "close");
  if ("failure" in answer) throw new ConfigurationError(answer.failure);
  return answer;
}
