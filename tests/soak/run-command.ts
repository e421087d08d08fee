import { spawn } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, closeSync, openSync, writeFileSync } from "node:fs";

/** How long a command has to end its processes after SIGTERM. */
const GRACE_MILLIS = 15_000;

/** A command is `stopped` if the signal has ended it. */
export type Outcome = "passed" | "failed" | "stopped";

/** Runs a command as a process group, of which nothing is left afterwards. The log's first line is the command. */
export async function runCommand(
  command: readonly string[],
  log: string,
  stop: AbortSignal,
): Promise<Outcome> {
  const [program = "", ...args] = command;
  writeFileSync(log, `${command.join(" ")}\n`);
  const output = openSync(log, "a");
  const child = spawn(program, args, {
    env: { ...process.env, NO_COLOR: "1" },
    stdio: ["ignore", output, output],
    detached: true,
  });
  closeSync(output);
  await once(child, "spawn");

  const signalGroup = (signal: NodeJS.Signals): void => {
    try {
      process.kill(-Number(child.pid), signal);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
    }
  };
  let killer: NodeJS.Timeout | undefined;
  // On SIGTERM, Vitest and the planted bugs end the process groups that they have started.
  const terminate = (): void => {
    signalGroup("SIGTERM");
    killer = setTimeout(signalGroup, GRACE_MILLIS, "SIGKILL");
  };
  if (stop.aborted) terminate();
  else stop.addEventListener("abort", terminate);
  const [status, signal] = await once(child, "exit");
  stop.removeEventListener("abort", terminate);
  clearTimeout(killer);
  signalGroup("SIGKILL");

  if (killer !== undefined) return "stopped";
  if (signal !== null) appendFileSync(log, `The command was ended by ${signal}.\n`);
  return status === 0 ? "passed" : "failed";
}
