import { type ChildProcess, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { closeSync, openSync } from "node:fs";
import { constants } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { spawnNode } from "@destiny/system/process/start-node";
import type { Lock } from "destiny";
import { Failure } from "../output/failure.ts";
import { interruption } from "../output/interruption.ts";
import { note } from "../output/print.ts";
import { printable } from "../output/user-text.ts";
import { MARKS_VARIABLE, ProcessTree, signalAll } from "./process-tree.ts";

/** A shell's exit status for a command that a signal has ended is this plus the signal's number. */
const SIGNALLED = 128;
const POLL_MILLIS = 50;
/** A command whose lock is about to expire has this share of the time to live between SIGTERM and SIGKILL. */
const LAST_GRACE_FRACTION = 0.1;

/** How a locked command is ended. */
export interface Ending {
  readonly ttlMillis: number;
  /** The time between SIGTERM and SIGKILL while the lock is held. */
  readonly graceMillis: number;
  /** Whether processes stay that are left when the command ends by itself. */
  readonly keepsBackground: boolean;
}

/**
 * Runs a command under a lock, and gives its exit status once none of its processes is left. Rejects if the
 * lock was lost.
 */
export async function runLocked(
  lock: Lock,
  program: string,
  args: readonly string[],
  ending: Ending,
): Promise<number> {
  for (const signal of [interruption(), lock.signal]) signal.throwIfAborted();
  const mark = randomUUID();
  const main = fileURLToPath(new URL("../../dist/lock/watchdog-main.js", import.meta.url));
  const watchdog = spawnNode([main, mark], {
    detached: true,
    stdio: ["pipe", "ignore", "ignore"],
  });
  watchdog.stdin?.on("error", () => undefined);
  await once(watchdog, "spawn");
  // The watchdog leaves a lost lock to this process for the last grace period.
  const inform = (pid = 0): void => {
    const killAt = Number(process.hrtime.bigint() / 1_000_000n) + lock.remainingMillis;
    if (!lock.signal.aborted) watchdog.stdin?.write(`${pid} ${killAt}\n`);
  };
  // This process may be stopped as soon as the command runs. The watchdog then finds the command by its mark.
  inform();
  const child = await start(lock, program, args, mark).catch((error: NodeJS.ErrnoException) => {
    watchdog.kill("SIGKILL");
    throw new Failure(`${printable(program)} cannot be run (${error.code})`);
  });
  const tree = new ProcessTree(mark);
  tree.addRoot(child.pid as number);
  inform(child.pid);
  const informing = setInterval(() => inform(), ending.ttlMillis * LAST_GRACE_FRACTION);
  try {
    return await supervise(lock, child, tree, ending);
  } finally {
    clearInterval(informing);
    // If an error has left the command running, the end of its input makes the watchdog kill the tree.
    if (child.exitCode === null && child.signalCode === null) watchdog.stdin?.end();
    else watchdog.kill("SIGKILL");
    watchdog.unref();
  }
}

async function start(
  lock: Lock,
  program: string,
  args: readonly string[],
  mark: string,
): Promise<ChildProcess> {
  const env = {
    ...process.env,
    DESTINY_LOCK_KEY: lock.key,
    DESTINY_LOCK_TOKEN: String(lock.token),
    [MARKS_VARIABLE]: `${process.env[MARKS_VARIABLE] ?? ""} ${mark}`.trim(),
  };
  // In a process group of its own, the command would lose the terminal: its prompts, Ctrl-C and Ctrl-Z.
  const child = spawn(program, args, { stdio: "inherit", env, detached: !hasTerminal() });
  await once(child, "spawn");
  return child;
}

async function supervise(
  lock: Lock,
  child: ChildProcess,
  tree: ProcessTree,
  ending: Ending,
): Promise<number> {
  const lastGrace = Math.min(ending.graceMillis, ending.ttlMillis * LAST_GRACE_FRACTION);
  const isExpiring = (): boolean => lock.remainingMillis <= lastGrace + POLL_MILLIS;
  const isRunning = (): boolean => child.exitCode === null && child.signalCode === null;
  while (isRunning() && !interruption().aborted && !isExpiring()) await sleep(POLL_MILLIS);
  const wasExpiring = isExpiring();
  const isStopped = wasExpiring || interruption().aborted;
  if (isStopped || !ending.keepsBackground) {
    const members = tree.members();
    if (!isStopped && members.length > 0)
      note("ending the processes that the command has left running; --keep-background leaves them");
    await endTree(tree, members, killTimer(lock, ending.graceMillis, lastGrace));
  }
  while (isRunning()) await sleep(POLL_MILLIS);
  lock.signal.throwIfAborted();
  if (wasExpiring)
    throw new Failure("the command was ended, because the lock's lease was not renewed in time");
  return child.exitCode ?? SIGNALLED + constants.signals[child.signalCode as NodeJS.Signals];
}

/**
 * Returns a function that says whether SIGKILL is due: after the grace period, before the lease can end, or
 * soon after a loss.
 */
function killTimer(lock: Lock, graceMillis: number, lastGrace: number): () => boolean {
  let killAt = performance.now() + graceMillis;
  return () => {
    const now = performance.now();
    if (lock.signal.aborted) killAt = Math.min(killAt, now + lastGrace);
    else if (lock.remainingMillis <= 2 * POLL_MILLIS) killAt = now;
    return now >= killAt;
  };
}

/**
 * Sends SIGTERM once, so that the processes of a cleanup run undisturbed, and SIGKILL when it is due.
 * Resolves when the tree is empty.
 */
async function endTree(
  tree: ProcessTree,
  members: readonly number[],
  isKillDue: () => boolean,
): Promise<void> {
  signalAll(members, "SIGTERM");
  signalAll(members, "SIGCONT");
  for (let left = members; left.length > 0; left = tree.members()) {
    if (isKillDue()) signalAll(left, "SIGKILL");
    await sleep(POLL_MILLIS);
  }
}

function hasTerminal(): boolean {
  try {
    closeSync(openSync("/dev/tty", "r"));
    return true;
  } catch {
    return false;
  }
}
