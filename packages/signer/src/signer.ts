import { attest } from "./attestation.ts";
import type { ServedSigner } from "./connection/lane.ts";
import type { SubsystemDescription } from "./connection/subsystem.ts";
import { withBinding } from "./counters/binding.ts";
import { ThreshSign } from "./counters/threshsign.ts";
import type { SignerCryptography } from "./cryptography.ts";
import { journalOwner, readSignerKey } from "./folder/signer-directory.ts";
import { Journal } from "./journal/journal.ts";
import { KeptRecords } from "./journal/kept-records.ts";
import { SigningService } from "./service.ts";

export interface SignerOptions {
  /** Is closed with the signer. */
  readonly cryptography: SignerCryptography;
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
  { cryptography, onFailure }: SignerOptions,
): ServedSigner & Pick<SigningService, "close"> {
  const key = readSignerKey(directory);
  const { preamble, replica, bootEpoch, instances, scheme, shareSecret } = key;
  const identity = cryptography.openIdentity(key.identitySeed);
  const share = cryptography.openShareKey(scheme, shareSecret);
  const machine = new ThreshSign({ ...key, shares: share.signer, identity, hash: cryptography.hash });
  const kept = new KeptRecords();
  const journal = Journal.open({ directory, owner: journalOwner(key) }, machine, kept);
  const keys = { identityKey: identity.publicKey, shareKey: share.publicKey, shareProof: share.proof };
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
      await cryptography.close();
    },
  };
}
