import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { openBls } from "../bls/open.ts";
import { openShareSigner, possessionProofOf, shareKeyOf } from "../certificates/keys.ts";
import { attest, openIdentity } from "./attestation.ts";
import { withBinding } from "./binding.ts";
import { Journal } from "./journal.ts";
import { KeptRecords } from "./kept-records.ts";
import type { ServedSigner } from "./server.ts";
import { SigningService } from "./service.ts";
import { journalOwner, readSignerKey } from "./signer-directory.ts";
import type { SubsystemDescription } from "./subsystem.ts";
import { ThreshSign } from "./threshsign.ts";

export interface SignerOptions {
  readonly log: (line: string) => void;
  /** The disk or a key failed: nothing will be signed any more, and the process must end. */
  readonly onFailure: (cause: unknown) => void;
}

/**
 * Opens a signer with the keys and the journal in `directory`: all of tier T1 except the socket. `close`
 * finishes pending calls and closes the journal. Throws `ConfigurationError` if the key file or the journal
 * is invalid.
 */
export function openSigner(
  directory: string,
  { log, onFailure }: SignerOptions,
): ServedSigner & Pick<SigningService, "close"> {
  const key = readSignerKey(directory);
  const { preamble, replica, bootEpoch, instances, scheme, shareSecret } = key;
  const bls = openBls(log);
  const identity = openIdentity(key.identitySeed);
  const machine = new ThreshSign({ ...key, shares: openShareSigner(bls, scheme, shareSecret), identity });
  const kept = new KeptRecords();
  const journal = Journal.open({ directory, owner: journalOwner(key) }, machine, kept);
  const shareKey = shareKeyOf(bls, scheme, shareSecret);
  if (shareKey === undefined)
    throw new ConfigurationError("the share secret is out of range: deal keys anew");
  const shareProof = possessionProofOf(bls, scheme, shareSecret);
  const keys = { identityKey: identity.publicKey, shareKey, shareProof };
  const born: SubsystemDescription = { tier: "T1", preamble, replica, bootEpoch, instances, ...keys };
  let description = withBinding(born, machine.binding);
  const service = new SigningService(machine, journal, onFailure, kept);
  return {
    get description() {
      return description;
    },
    async advance(binding) {
      const isAccepted = await service.advance(binding);
      if (isAccepted) description = withBinding(born, binding);
      return isAccepted;
    },
    certify: (requests) => service.certify(requests),
    keep: (frame) => service.keep(frame),
    recall: (first) => service.recall(first),
    attest: (nonce) => attest(description, nonce, identity),
    async close() {
      await service.close();
      await bls.close();
    },
  };
}
