import { attest } from "./attestation.ts";
import type { ServedSigner } from "./connection/lane.ts";
import type { SubsystemDescription, TrustTier } from "./connection/subsystem.ts";
import { withBinding } from "./counters/binding.ts";
import { ThreshSign } from "./counters/threshsign.ts";
import type { IdentitySigner, SignerCryptography } from "./cryptography.ts";
import { journalOwner, readSignerKey, type SignerKey } from "./folder/signer-directory.ts";
import { Journal } from "./journal/journal.ts";
import { KeptRecords } from "./journal/kept-records.ts";
import { type DurableEntries, SigningService } from "./service.ts";

/** How a signer signs, and what it says of itself. */
export interface SignerOptions {
  /** T2 if absent. */
  readonly tier?: TrustTier;
  /** Is closed with the signer. */
  readonly cryptography: SignerCryptography;
  /** The disk or a key failed: nothing will be signed any more, and the process must end. */
  readonly onFailure: (cause: unknown) => void;
}

/** A signer without its connection. `close` finishes pending calls and closes the journal. */
export type OpenSigner = ServedSigner & Pick<SigningService, "close">;

/**
 * Opens a signer with the keys and the journal in `directory`. Throws `ConfigurationError` if the key file or
 * the journal is invalid.
 */
export function openSigner(directory: string, options: SignerOptions): OpenSigner {
  const key = readSignerKey(directory);
  const owner = journalOwner(key);
  return signerOf(key, options, (machine, kept) => Journal.open({ directory, owner }, machine, kept));
}

/**
 * The signer with these keys. `openJournal` restores the counters and the host's records, and returns what
 * makes them durable.
 */
export function signerOf(
  key: SignerKey,
  { tier = "T2", cryptography, onFailure }: SignerOptions,
  openJournal: (machine: ThreshSign, kept: KeptRecords) => DurableEntries,
): OpenSigner {
  const { machine, identity, born } = openKeys(key, tier, cryptography);
  const kept = new KeptRecords();
  const journal = openJournal(machine, kept);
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

/**
 * The state machine of a signer with these keys, before any counter has moved, and the signer's first
 * description.
 */
export function openKeys(
  key: SignerKey,
  tier: TrustTier,
  cryptography: SignerCryptography,
): { readonly machine: ThreshSign; readonly identity: IdentitySigner; readonly born: SubsystemDescription } {
  const { preamble, replica, bootEpoch, instances, scheme, shareSecret } = key;
  const identity = cryptography.openIdentity(key.identitySeed);
  const share = cryptography.openShareKey(scheme, shareSecret);
  const machine = new ThreshSign({ ...key, shares: share.signer, identity, hash: cryptography.hash });
  const keys = { identityKey: identity.publicKey, shareKey: share.publicKey, shareProof: share.proof };
  return { machine, identity, born: { tier, preamble, replica, bootEpoch, instances, ...keys } };
}
