// Runs commands inside the test's process. A new process would take half a second to load its modules.
import { PassThrough, Readable } from "node:stream";
import { buffer } from "node:stream/consumers";

/**
 * The commands that load no service, open no store and change nothing in their process.
 * tests/commands/command-processes.soak.test.ts runs each of them as a process.
 */
export const INSIDE_COMMANDS = [
  "put",
  "get",
  "del",
  "txn",
  "watch",
  "lease",
  "call",
  "events",
  "verify",
  "status",
  "data",
  "quota",
  "clients",
  "access",
  "history",
] as const;

/** Variables that a command of a test must not see, or that Node reads only at its start. */
const VARIABLES = ["DESTINY_DIR", "DESTINY_CONNECT", "NODE_EXTRA_CA_CERTS"];

/** Whether this command line needs no process. */
export function canRunInside([name]: readonly string[]): boolean {
  if (VARIABLES.some((variable) => variable in process.env)) return false;
  return INSIDE_COMMANDS.some((each) => each === name);
}

/** Runs a command with an empty standard input. */
export async function runInside(
  args: readonly string[],
): Promise<{ code: number; stdout: string; stderr: string }> {
  const { run } = await import("@destiny/cli/program");
  const stdout = new PassThrough();
  const stderr = new PassThrough();
  const printed = buffer(stdout);
  const noted = buffer(stderr);
  const code = await run(args, { stdin: Readable.from([]), stdout, stderr });
  stdout.end();
  stderr.end();
  return { code, stdout: String(await printed), stderr: String(await noted) };
}
