import { join } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { bindAttestedFolder, isAttestedFolder } from "../attested/attested-folder.ts";
import { startAttested } from "../attested/start-attested.ts";
import { fingerprintOfSigner, SIGNER_CARD_FILE } from "../card.ts";
import { defaultListen, parseAddress } from "../connection/address.ts";
import type { SignerCryptography } from "../cryptography.ts";
import { drawExternalKeys } from "../external-keys.ts";
import {
  bindExternalFolder,
  createExternalFolder,
  markServed,
  readBoundFolder,
} from "../folder/external-folder.ts";
import { lockFolder } from "../folder/folder-lock.ts";
import { openSigner } from "../signer.ts";
import { watchDisk } from "./disk-watchdog.ts";
import { Options } from "./options.ts";
import { die, say, serveUntilStopped } from "./serve.ts";

const USAGE = `The external signer of a Destiny replica.

  new    --dir FOLDER --address HOST:PORT [--listen HOST:PORT] [--certificates list|multisig]
         Draws the keys, and writes their card.
  bind   --dir FOLDER --cluster HEX --host-certificate HEX [--replica N --instances N]
         Fixes the cluster and the host, once. "destiny signer bind" finds these values in a genesis.
  start  --dir FOLDER [--listen HOST:PORT]
         Serves the host until SIGTERM.
  start  --attested --dir FOLDER --address HOST:PORT [--listen HOST:PORT] [--certificates list|multisig]
         Experimental, for AMD SEV-SNP. Draws keys that stay in memory, writes their card and evidence, waits for bind, and serves.`;

/**
 * Runs the signer's program, and ends the process: with status 2 if the operator must correct something, and
 * 1 after another failure.
 */
export function runSigner(argv: readonly string[], cryptography: SignerCryptography): void {
  // The signer goes on when nobody reads its output any more.
  for (const output of [process.stdout, process.stderr]) output.on("error", () => {});
  // Without a listener, this signal opens Node's debugger on a port that every user of the machine can reach.
  process.on("SIGUSR1", () => {});
  run(argv, cryptography).then(() => process.stdout.write("", () => process.exit(0)), die);
}

async function run([command, ...args]: readonly string[], cryptography: SignerCryptography): Promise<void> {
  if ([command, ...args].includes("--help")) return say(USAGE);
  if (command === "new") return create(args, cryptography);
  if (command === "bind") return bind(args);
  const others = args.filter((arg) => arg !== "--attested");
  if (command === "start" && others.length < args.length) return await startAttested(others, cryptography);
  if (command === "start") return await start(args, cryptography);
  throw new ConfigurationError(`the command must be new, bind or start\n\n${USAGE}`);
}

function create(args: readonly string[], cryptography: SignerCryptography): void {
  const options = new Options(args, ["dir", "address", "listen", "certificates"]);
  const { directory, scheme, listen } = options;
  const address = parseAddress(options.text("address"));
  const keys = drawExternalKeys({ tier: "T2", address, scheme }, cryptography);
  createExternalFolder(directory, keys, listen ?? defaultListen(address));
  say(
    `The signer's card is ${join(options.text("dir"), SIGNER_CARD_FILE)}. The card holds no secret.`,
    `Fingerprint of the signer: ${fingerprintOfSigner(keys.card)}`,
  );
}

function bind(args: readonly string[]): void {
  const { directory, binding } = new Options(args, [
    "dir",
    "cluster",
    "host-certificate",
    "replica",
    "instances",
  ]);
  const isNew = (isAttestedFolder(directory) ? bindAttestedFolder : bindExternalFolder)(directory, binding);
  say(`The signer is ${isNew ? "now" : "already"} bound to cluster ${binding.cluster}.`);
}

async function start(args: readonly string[], cryptography: SignerCryptography): Promise<void> {
  const { directory, listen } = new Options(args, ["dir", "listen"]);
  if (isAttestedFolder(directory))
    throw new ConfigurationError(
      `${directory} is the folder of an attested signer: give --attested and --address`,
    );
  const folder = readBoundFolder(directory);
  // Opening the journal would stop a signer that runs in this folder, so the lock comes first.
  const unlock = await lockFolder(directory);
  watchDisk(directory);
  const signer = openSigner(directory, { tier: "T2", cryptography, onFailure: die });
  await serveUntilStopped({
    signer,
    tls: folder.tls,
    listen: listen ?? folder.listen,
    hostCertificate: folder.binding.hostCertificate,
    markServed: () => markServed(directory),
  });
  await signer.close();
  unlock();
}
