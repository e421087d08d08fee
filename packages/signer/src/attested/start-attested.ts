import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { fingerprintOfSigner, reportDataOf, SIGNER_CARD_FILE } from "../card.ts";
import { defaultListen, parseAddress } from "../connection/address.ts";
import type { SignerCryptography } from "../cryptography.ts";
import { boundKey, drawExternalKeys, type HostBinding } from "../external-keys.ts";
import { lockFolder } from "../folder/folder-lock.ts";
import { Options } from "../program/options.ts";
import { die, log, say, serveUntilStopped } from "../program/serve.ts";
import { publish, readAttestedBinding } from "./attested-folder.ts";
import { obtainEvidence, REPORT_DIRECTORY } from "./configfs-tsm.ts";
import { EVIDENCE_FILE } from "./evidence.ts";
import { openMemorySigner } from "./memory-signer.ts";

/**
 * A change in a folder that is shared with another machine causes no event, so the signer looks again after
 * this time.
 */
const POLL_MILLIS = 100;

/**
 * `start --attested`: generates a new identity, publishes its card and evidence, waits for a binding, and serves
 * until SIGTERM.
 */
export async function startAttested(
  args: readonly string[],
  cryptography: SignerCryptography,
): Promise<void> {
  const options = new Options(args, ["dir", "address", "listen", "certificates"]);
  const { directory, scheme } = options;
  const address = parseAddress(options.text("address"));
  const listen = options.listen ?? defaultListen(address);
  const { secrets, tls, card } = drawExternalKeys({ tier: "T3", address, scheme }, cryptography);
  const evidence = obtainEvidence(reportDataOf(card), process.env["DESTINY_TSM_REPORTS"] || REPORT_DIRECTORY);
  mkdirSync(directory, { recursive: true });
  const unlock = await lockFolder(directory);
  publish(directory, card, evidence);
  say(
    "The attested signer is experimental. Its keys and counters end with this process.",
    `Its card is ${join(directory, SIGNER_CARD_FILE)}, and its evidence is ${join(directory, EVIDENCE_FILE)}. Neither holds a secret.`,
    `Fingerprint of the signer: ${fingerprintOfSigner(card)}`,
    "The signer is waiting for destiny signer bind.",
  );
  const binding = await awaitBinding(directory, card.bootEpoch);
  say(`The signer is now bound to cluster ${binding.cluster}.`);
  const signer = openMemorySigner(boundKey(secrets, binding), { cryptography, onFailure: die });
  let hosts = 0;
  const markServed = (): boolean => ++hosts > 1;
  await serveUntilStopped({ signer, tls, listen, hostCertificate: binding.hostCertificate, markServed });
  await signer.close();
  unlock();
}

/** A damaged file does not end the signer, because a genesis may already name its keys. */
async function awaitBinding(directory: string, bootEpoch: number): Promise<HostBinding> {
  for (let complaint = ""; ; await pause(POLL_MILLIS)) {
    try {
      const binding = readAttestedBinding(directory, bootEpoch);
      if (binding !== null) return binding;
    } catch (error) {
      if (!(error instanceof ConfigurationError)) throw error;
      if (error.message !== complaint) log(error.message);
      complaint = error.message;
    }
  }
}
