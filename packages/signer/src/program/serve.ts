import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { surviveHangups } from "@destiny/system/process/hangup";
import { formatAddress } from "../connection/address.ts";
import { SignerTlsServer, type TlsServerOptions } from "../connection/tls-server.ts";
import { RollbackGuardLost } from "../journal/rollback-guard.ts";

/**
 * The exit status after an error that the operator must correct. A service manager does not restart the
 * signer then.
 */
const OPERATOR_STATUS = 2;

/**
 * Serves the host until a stop signal, and resolves when the host's calls are finished. The caller then
 * closes the signer.
 */
export async function serveUntilStopped(options: Omit<TlsServerOptions, "log" | "onFailure">): Promise<void> {
  surviveHangups(log);
  const stopped = new Promise((resolve) => {
    for (const name of ["SIGTERM", "SIGINT"]) process.on(name, resolve);
  });
  const server = await SignerTlsServer.listen({ ...options, log, onFailure: die });
  say(`The signer is listening on ${formatAddress(server.address)}.`);
  await stopped;
  await server.close();
}

/** Writes lines to standard output. */
export function say(...lines: string[]): void {
  process.stdout.write(`${lines.join("\n")}\n`);
}

/** Writes a line to standard error. */
export function log(line: string): void {
  process.stderr.write(`signer: ${line}\n`);
}

/** Ends the process at once. Only a bug gets a stack trace. */
export function die(cause: unknown): never {
  const error: NodeJS.ErrnoException = cause instanceof Error ? cause : new Error(String(cause));
  const isOperators = error instanceof ConfigurationError || error.code === "EACCES";
  const isBug = !(isOperators || error.syscall !== undefined || error instanceof RollbackGuardLost);
  log(isBug ? (error.stack ?? error.message) : error.message);
  process.exit(isOperators ? OPERATOR_STATUS : 1);
}
