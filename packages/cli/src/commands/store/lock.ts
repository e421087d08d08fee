import { randomBytes } from "node:crypto";
import { Command } from "commander";
import type { Connection, Lock } from "destiny";
import { type ClientOptions, seedOf, withClientOptions } from "../../cluster/find-cluster.ts";
import { hasCode, untilReached, useConnection } from "../../cluster/use-connection.ts";
import { runLocked } from "../../lock/run-locked.ts";
import { decimal } from "../../options/options.ts";
import { aborted, interruption } from "../../output/interruption.ts";
import { invocation } from "../../output/invocation.ts";
import { printable, write } from "../../output/user-text.ts";

const EXAMPLES = `
Examples:
  destiny lock backup --dir cluster -- ./backup.sh --full
  destiny lock backup --wait 5 --dir cluster

With a command, the lock is held while the command runs, and the exit status is the command's. The command finds the lock's key in
DESTINY_LOCK_KEY, and a fencing token in DESTINY_LOCK_TOKEN. Before the lock is released or can expire, all processes
that the command has started get SIGTERM, and then SIGKILL. If the lock is lost, the exit status is 1.
Without a command, the key is printed, and the lock is held until Ctrl-C or until it is lost.

Waiting for a lock outlasts any outage. A holder loses its lock in an outage that lasts about as long as --ttl.

Without --key, a lock is taken under a new key, or under client.key if the cluster refuses the new key.`;

const SEED_BYTES = 32;

interface LockOptions extends ClientOptions {
  readonly ttl: number;
  readonly wait?: number;
  readonly grace: number;
  readonly keepBackground?: true;
}

/** `destiny lock`: holds a lock while a program runs. */
export function lockCommand(): Command {
  const command = new Command("lock")
    .description("wait for a lock, and hold it while a command runs")
    .argument("<name>", "the lock")
    .argument("[command...]", "the command and its arguments, after --")
    .option("--ttl <seconds>", "how long the lock outlives a holder that has stopped", decimal(1, 86_400), 10)
    .option("--wait <seconds>", "give up if the lock is not free by then", decimal(0.1, 86_400))
    .option(
      "--grace <seconds>",
      "time between SIGTERM and SIGKILL; at most a tenth of --ttl if the lock is lost",
      decimal(0, 86_400),
      10,
    )
    .option("--keep-background", "leave background processes running when the command ends by itself")
    .addHelpText("after", EXAMPLES);
  return withClientOptions(command).action((name: string, words: string[], options: LockOptions) =>
    options.wait === undefined
      ? untilReached(command, () => lock(name, words, options))
      : lock(name, words, options),
  );
}

async function lock(name: string, command: readonly string[], options: LockOptions): Promise<void> {
  let wasHeld = false;
  const work = async (db: Connection): Promise<void> => {
    const timeoutMillis = options.wait === undefined ? undefined : Math.round(options.wait * 1_000);
    const ttlMillis = Math.round(options.ttl * 1_000);
    const held = await db.lock(name, { ttlMillis, timeoutMillis, signal: interruption() });
    wasHeld = true;
    await hold(held, command, options).finally(() => held.release());
  };
  if (options.key !== undefined) return useConnection(options, work);
  // Uses a new key. Contenders on one machine would otherwise share the limits of client.key.
  try {
    await useConnection(options, work, randomBytes(SEED_BYTES));
  } catch (error) {
    if (wasHeld || !hasCode(error, "NOT_ADMITTED", "ACCESS_DENIED") || seedOf(options) === undefined)
      throw error;
    await useConnection(options, work);
  }
}

async function hold(held: Lock, [program, ...args]: readonly string[], options: LockOptions): Promise<void> {
  if (program === undefined) {
    await write(`${printable(held.key)}\n`);
    await aborted(AbortSignal.any([interruption(), held.signal]));
    return held.signal.throwIfAborted();
  }
  invocation().exitCode = await runLocked(held, program, args, {
    ttlMillis: options.ttl * 1_000,
    graceMillis: options.grace * 1_000,
    keepsBackground: options.keepBackground === true,
  });
}
