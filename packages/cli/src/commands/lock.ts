import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { constants } from "node:os";
import { Command } from "commander";
import type { Connection, Lock } from "destiny";
import { type ClientOptions, seedOf, withClientOptions } from "../cluster/find-cluster.ts";
import { hasCode, useConnection } from "../cluster/use-connection.ts";
import { Failure } from "../output/failure.ts";
import { aborted, interruption } from "../output/interruption.ts";
import { printable, write } from "../output/user-text.ts";
import { decimal } from "./options.ts";

const EXAMPLES = `
Examples:
  destiny lock backup --dir cluster -- ./backup.sh --full
  destiny lock backup --wait 5 --dir cluster

With a command, the lock is held while the command runs, and the exit status is the command's. The command finds the lock's key in
DESTINY_LOCK_KEY, and a fencing token in DESTINY_LOCK_TOKEN. If the lock is lost, the command gets SIGTERM, and the exit status is 1.
Without a command, the key is printed, and the lock is held until Ctrl-C.

Without --key, a lock is taken under a new key, or under client.key if the cluster refuses the new key.`;

const SEED_BYTES = 32;
/** A shell's exit status for a command that a signal has ended is this plus the signal's number. */
const SIGNALLED = 128;

interface LockOptions extends ClientOptions {
  readonly ttl: number;
  readonly wait?: number;
}

/** `destiny lock`: mutual exclusion between programs. */
export function lockCommand(): Command {
  const command = new Command("lock")
    .description("wait for a lock, and hold it while a command runs")
    .argument("<name>", "the lock")
    .argument("[command...]", "the command and its arguments, after --")
    .option("--ttl <seconds>", "how long the lock outlives a holder that has stopped", decimal(1, 86_400), 10)
    .option("--wait <seconds>", "give up if the lock is not free by then", decimal(0.1, 86_400))
    .addHelpText("after", EXAMPLES);
  return withClientOptions(command).action(lock);
}

async function lock(name: string, command: readonly string[], options: LockOptions): Promise<void> {
  let wasHeld = false;
  const work = async (db: Connection): Promise<void> => {
    const timeoutMillis = options.wait === undefined ? undefined : Math.round(options.wait * 1_000);
    const ttlMillis = Math.round(options.ttl * 1_000);
    const held = await db.lock(name, { ttlMillis, timeoutMillis, signal: interruption() });
    wasHeld = true;
    await hold(held, command).finally(() => held.release());
  };
  if (options.key !== undefined) return useConnection(options, work);
  // Contenders on one machine would otherwise share client.key, and one process at a time may use a key.
  try {
    await useConnection(options, work, randomBytes(SEED_BYTES));
  } catch (error) {
    if (wasHeld || !hasCode(error, "NOT_ADMITTED", "ACCESS_DENIED") || seedOf(options) === undefined)
      throw error;
    await useConnection(options, work);
  }
}

async function hold(held: Lock, [program, ...args]: readonly string[]): Promise<void> {
  const ended = AbortSignal.any([interruption(), held.signal]);
  if (program === undefined) {
    await write(`${printable(held.key)}\n`);
    await aborted(ended);
  } else {
    ended.throwIfAborted();
    const env = { ...process.env, DESTINY_LOCK_KEY: held.key, DESTINY_LOCK_TOKEN: String(held.token) };
    const child = spawn(program, args, { stdio: "inherit", env });
    ended.addEventListener("abort", () => child.kill("SIGTERM"));
    // A second Ctrl-C ends this process at once, and the command must not go on without the lock.
    process.once("exit", () => child.kill("SIGKILL"));
    const [code, signal] = (await once(child, "exit").catch((error: NodeJS.ErrnoException) => {
      throw new Failure(`${printable(program)} cannot be run (${error.code})`);
    })) as [number | null, NodeJS.Signals];
    process.exitCode = code ?? SIGNALLED + constants.signals[signal];
  }
  held.signal.throwIfAborted();
}
