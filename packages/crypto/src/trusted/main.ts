import { parseArgs } from "node:util";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { bearSigner, type SignerBirth } from "@destiny/signer/folder/signer-directory";
import { openSigner } from "@destiny/signer/signer";
import { openBls } from "../bls/open.ts";
import { signerCryptographyOf } from "./cryptography.ts";
import { SignerServer } from "./server.ts";
import { prepareSocketPath } from "./socket-path.ts";

/** Written to standard output to tell the parent process that the signer is listening. */
const READY_LINE = "ready\n";

async function main(): Promise<void> {
  const { directory, socket, hasParent, birth } = parseArguments();
  // The socket acts as the journal's lock, so wait for any previous signer before opening the journal.
  await prepareSocketPath(socket, log);
  const cryptography = signerCryptographyOf(openBls(log));
  if (birth !== undefined && bearSigner(directory, birth, cryptography))
    log(`${directory} was empty: a new identity, which has to be admitted`);
  const signer = openSigner(directory, { cryptography, onFailure: exitWithError });
  const server = await SignerServer.listen(socket, signer, log);
  let stopping = false;
  const stop = (): void => {
    if (stopping) return;
    stopping = true;
    server.close(() => signer.close()).then(() => process.exit(0), exitWithError);
  };
  // Terminals and service managers signal all processes of a replica at once. A child signer ignores these
  // signals and stops when its standard input closes, so that it outlives its parent.
  for (const name of ["SIGTERM", "SIGINT", "SIGHUP"]) process.on(name, hasParent ? () => {} : stop);
  if (hasParent) process.stdin.on("end", stop).on("close", stop).on("error", stop).resume();
  process.stdout.on("error", () => {}); // The parent need not listen.
  process.stdout.write(READY_LINE);
}

function parseArguments(): {
  directory: string;
  socket: string;
  hasParent: boolean;
  birth: SignerBirth | undefined;
} {
  const { values } = parseArgs({
    options: {
      dir: { type: "string" },
      socket: { type: "string" },
      // Set by a parent process. The pipe to standard input closes whenever the parent ends, even by a crash.
      "exit-with-stdin": { type: "boolean", default: false },
      // A `SignerBirth` in JSON, used to create a new signer if the directory is empty.
      birth: { type: "string" },
    },
  });
  const { dir, socket } = values;
  if (dir === undefined || socket === undefined) {
    throw new ConfigurationError("usage: main.js --dir DIRECTORY --socket PATH [--exit-with-stdin]");
  }
  const birth = values.birth === undefined ? undefined : (JSON.parse(values.birth) as SignerBirth);
  return { directory: dir, socket, hasParent: values["exit-with-stdin"], birth };
}

function log(line: string): void {
  process.stderr.write(`signer: ${line}\n`);
}

function exitWithError(cause: unknown): never {
  log(describeError(cause));
  process.exit(1);
}

/** Formats an error: only the message for configuration and system errors, the stack trace for bugs. */
function describeError(cause: unknown): string {
  if (!(cause instanceof Error)) return String(cause);
  const isOperatorError = cause instanceof ConfigurationError || "syscall" in cause;
  return isOperatorError ? cause.message : (cause.stack ?? cause.message);
}

main().catch(exitWithError);
