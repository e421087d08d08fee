import { type ChildProcessByStdio, spawn } from "node:child_process";
import { once } from "node:events";
import { lstatSync, rmdirSync, rmSync } from "node:fs";
import { dirname } from "node:path";
import type { Readable, Writable } from "node:stream";
import { fileURLToPath } from "node:url";
import {
  type RecordKeeper,
  SignerUnavailable,
  type TrustedSubsystem,
} from "@destiny/signer/connection/subsystem";
import type { SignerBirth } from "@destiny/signer/folder/signer-directory";
import { Countdown } from "@destiny/system/time/running-time";
import { connectSigner } from "./client.ts";

type Child = ChildProcessByStdio<Writable, Readable, Readable>;

/** Interval between log messages saying that the signer has not started yet. */
const REMIND_SECONDS = 10;
/** Time that a signer gets to finish pending requests before it is killed. */
const STOP_MILLIS = 10_000;

/** How to start a signer's process. */
export interface SpawnOptions {
  /**
   * The socket on which the signer listens. Its directory is created with mode 0700, or must have that mode.
   */
  readonly socketPath: string;
  /** Parameters for creating a new signer if its directory is empty. If absent, the signer must exist. */
  readonly birth?: SignerBirth | undefined;
  /** Receives the signer's log output in chunks. Defaults to this process's standard error. */
  readonly onLog?: (text: string) => void;
}

/** A signer in a child process. `close` also ends that process. */
export interface SpawnedSigner extends TrustedSubsystem, RecordKeeper {
  readonly pid: number;
  /** Resolves when the process has ended, with its exit code, or null if a signal ended it. */
  readonly exited: Promise<number | null>;
}

/**
 * Starts the signer of `directory` in a child process (tier T1) and connects to it. The child exits when this
 * process does. There is no start timeout, because a busy machine may be slow; a reminder is logged instead.
 * Rejects with {@link SignerUnavailable} and the child's last log message if the child exits before it is
 * ready.
 */
export async function spawnSigner(directory: string, options: SpawnOptions): Promise<SpawnedSigner> {
  const tell = options.onLog ?? ((text: string) => void process.stderr.write(text));
  let last = "";
  const onLog = (text: string): void => {
    last = text;
    tell(text);
  };
  const child = spawnProcess(directory, options, onLog);
  const exited = once(child, "exit").then(([code]) => code as number | null);
  exited.catch(() => undefined); // `loss` below reports the failure.
  const lost = new AbortController();
  // Wait for "close", because "exit" may fire before the child's last output has been read.
  const loss = once(child, "close").then(
    ([code]) => lost.abort(new SignerUnavailable(describeExit(code as number | null, last))),
    (cause) => lost.abort(new SignerUnavailable("the signer's process did not start", { cause })),
  );
  const reminder = logWhileStarting(tell);
  try {
    // The child writes to its standard output once it is listening.
    await Promise.race([once(child.stdout, "data"), loss]);
    lost.signal.throwIfAborted();
    const connection = await connectSigner(options.socketPath, { deadline: lost.signal });
    const removeSocket = socketRemover(options.socketPath, directory);
    exited.then(removeSocket, removeSocket);
    const disconnect = connection.close.bind(connection);
    const close = async (): Promise<void> => {
      await disconnect();
      child.stdin.end();
      const late = new Countdown(STOP_MILLIS, () => child.kill("SIGKILL"));
      await exited;
      late.stop();
    };
    return Object.assign(connection, { pid: child.pid ?? 0, exited, close });
  } catch (error) {
    child.kill("SIGKILL");
    throw lost.signal.aborted ? lost.signal.reason : error;
  } finally {
    clearInterval(reminder);
  }
}

/**
 * Returns the function that cleans up after the signer that listens on `socketPath` now. That function deletes
 * the socket, which a killed signer leaves behind, and then the socket's folder if it is empty and outside the
 * signer's directory. It is synchronous, because a replica exits soon after it has lost its signer.
 */
function socketRemover(socketPath: string, directory: string): () => void {
  const createdAt = (): bigint | undefined =>
    lstatSync(socketPath, { bigint: true, throwIfNoEntry: false })?.mtimeNs;
  const own = createdAt();
  return () => {
    try {
      // A listening socket keeps a second signer out of this folder, so the socket of a later signer must stay.
      if (own !== undefined && createdAt() === own) rmSync(socketPath);
      if (dirname(socketPath) !== directory) rmdirSync(dirname(socketPath));
    } catch {
      // The folder has other content, or is gone already.
    }
  };
}

function describeExit(code: number | null, last: string): string {
  const [reason] = (last.split("signer: ").at(-1) ?? "").split("\n");
  return `the signer's process ended with ${code ?? "a signal"}: ${reason || "it gave no reason"}`;
}

function logWhileStarting(onLog: (text: string) => void): NodeJS.Timeout {
  let seconds = 0;
  return setInterval(() => {
    seconds += REMIND_SECONDS;
    onLog(`the trusted signer has not started after ${seconds} s: waiting for it\n`);
  }, REMIND_SECONDS * 1_000);
}

function spawnProcess(directory: string, options: SpawnOptions, onLog: (text: string) => void): Child {
  const args = [entryPath(), "--dir", directory, "--socket", options.socketPath, "--exit-with-stdin"];
  if (options.birth !== undefined) args.push("--birth", JSON.stringify(options.birth));
  const child = spawn(process.execPath, args, { stdio: ["pipe", "pipe", "pipe"] });
  child.stderr.setEncoding("utf8").on("data", onLog);
  child.stdin.on("error", () => {}); // The child has ended, which `exited` reports.
  return child;
}

/** The path of the signer's compiled entry point. Tests run from TypeScript, which Node cannot start. */
function entryPath(): string {
  const compiled = import.meta.url.endsWith(".ts") ? "../../dist/trusted/main.js" : "./main.js";
  return fileURLToPath(new URL(compiled, import.meta.url));
}
