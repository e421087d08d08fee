import { resolve } from "node:path";
import { admissionAdvice } from "@destiny/client/admission-advice";
import { publicKeyOf } from "@destiny/crypto/signatures/hex-keys";
import type { Command } from "commander";
import { type Connection, connect, DestinyError, type ErrorCode } from "destiny";
import { checkReplica } from "../options/options.ts";
import { Failure, UsageError } from "../output/failure.ts";
import { interruption, pause } from "../output/interruption.ts";
import { note } from "../output/print.ts";
import { printable } from "../output/user-text.ts";
import {
  adviceWordsOf,
  type ClientOptions,
  certificateOf,
  descriptionPath,
  findCluster,
  seedOf,
} from "./find-cluster.ts";
import { keepClientFile } from "./keep-client-file.ts";

/** The codes of the errors that mean wrong usage, which has exit status 2. */
const USAGE: readonly ErrorCode[] = ["BAD_ARGUMENT", "BAD_CONFIGURATION", "BAD_CURSOR"];

const RETRY_MILLIS = 1_000;

/** Connects by the public client. Rejects with a `DestinyError`. */
function openConnection(options: ClientOptions, key: Uint8Array | undefined): Promise<Connection> {
  // Checked here, because the errors of `connect` would not name the flags of the command line.
  checkReplica("--coordinator", options.coordinator, findCluster(options).faults.n);
  const timeoutMillis = Math.ceil(options.deadline * 1_000);
  const certificate = certificateOf(options);
  return connect(resolve(descriptionPath(options)), {
    timeoutMillis,
    connectTimeoutMillis: timeoutMillis,
    onEpoch: keepClientFile(descriptionPath(options)),
    onWarning: note,
    ...(key !== undefined && { key }),
    ...(options.sealingKey !== undefined && { sealingKey: options.sealingKey }),
    ...(certificate !== undefined && { certificate }),
    ...(options.coordinator !== undefined && { coordinator: options.coordinator }),
  });
}

/**
 * Runs `work` with a connection, and then closes it. Converts a `DestinyError` to a `UsageError` or a
 * `Failure`.
 */
export async function useConnection<T>(
  options: ClientOptions,
  work: (db: Connection) => Promise<T>,
  key: Uint8Array | undefined = seedOf(options),
): Promise<T> {
  let db: Connection | undefined;
  try {
    db = await openConnection(options, key);
    return await work(db);
  } catch (error) {
    if (!(error instanceof DestinyError)) throw error;
    throw failureOf(
      error,
      error.code === "NOT_ADMITTED" ? unlistedMessage(error, options, key) : messageOf(error),
    );
  } finally {
    await db?.close();
  }
}

/** A client's error as a command's. The message may contain a service's text, which may come from any client. */
export function failureOf(error: DestinyError, message: string): Error {
  return new (USAGE.includes(error.code) ? UsageError : Failure)(printable(message), { cause: error });
}

/**
 * Repeats the work of a command that runs until Ctrl-C, for as long as the cluster cannot be reached at its
 * start. A `--deadline` on the command line makes the command give up instead.
 */
export async function untilReached<T>(command: Command, work: () => Promise<T>): Promise<T> {
  for (let isFirst = true; ; isFirst = false) {
    try {
      return await work();
    } catch (error) {
      if (hasDeadline(command) || !hasCode(error, "UNREACHABLE")) throw error;
      if (isFirst) note(`waiting: ${(error as Error).message}`);
    }
    if (!(await pause(RETRY_MILLIS, interruption()))) interruption().throwIfAborted();
  }
}

/** Whether the user has given `--deadline`. */
export function hasDeadline(command: Command): boolean {
  return command.getOptionValueSource("deadline") !== "default";
}

/** Whether the error, or its cause, is the client's error with one of these codes. */
export function hasCode(error: unknown, ...codes: readonly ErrorCode[]): boolean {
  if (error instanceof DestinyError) return codes.includes(error.code);
  return error instanceof Error && hasCode(error.cause, ...codes);
}

/**
 * The message of a client's error. Advice names flags in place of the library's options, and a refusal shows
 * its code and data.
 */
function messageOf({ code, message, refusal, versions }: DestinyError): string {
  if (refusal !== undefined) return `${message} (refusal ${refusal.code}: ${JSON.stringify(refusal.data)})`;
  if (versions?.client === null) return `${message}: give --service-version`;
  if (code === "CURSOR_TOO_OLD") return message.replace('after: "oldest"', "--after oldest");
  return message;
}

function unlistedMessage(
  { mayHaveExecuted }: DestinyError,
  options: ClientOptions,
  key: Uint8Array | undefined,
): string {
  return [
    "the cluster does not admit this key",
    ...(mayHaveExecuted ? ["The call may have executed"] : []),
    ...(options.key && !options.certificate ? ["If it is a user's key, add --certificate"] : []),
    admissionAdvice(key && publicKeyOf(key), adviceWordsOf(options)),
  ].join(". ");
}
