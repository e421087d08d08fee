import { openShare } from "@destiny/core/agreement/shared/signed-share";
import { present } from "@destiny/core/kernel/invariant";
import {
  Certificate,
  MessageKind,
  NOTHING,
  type Proposal,
  type Vote,
} from "@destiny/core/wire/peers/messages";
import { type CommitProof, commitCertificate, encodeProof } from "./codec.ts";

/** A certificate with at most this many Commits is encoded at once, which costs less than deferring. */
const ENCODED_AT_ONCE_MAX = 16;

/**
 * A commit certificate whose proof is encoded when `aggregate` is first read. A simulation without disks
 * reads hardly any, and the proofs of all slots at hundreds of replicas would take gigabytes.
 */
class DeferredCertificate extends Certificate {
  /** An own, enumerable property as in every certificate, so that copies of a certificate have the proof. */
  static readonly #AGGREGATE: PropertyDescriptor = {
    enumerable: true,
    get(this: DeferredCertificate): Uint8Array {
      return this.#encode();
    },
  };
  readonly #prepare: Uint8Array;
  #votes: readonly Vote[];
  #encoded: Uint8Array | null = null;

  constructor({ view, seq, digest, extension, certificate }: Proposal, votes: readonly Vote[]) {
    super({ kind: MessageKind.HybsterCertificate, view, seq, digest, extension, aggregate: NOTHING });
    this.#prepare = certificate;
    this.#votes = votes;
    Object.defineProperty(this, "aggregate", DeferredCertificate.#AGGREGATE);
  }

  #encode(): Uint8Array {
    this.#encoded ??= encodeProof(proofOfVotes(this.#prepare, this.#votes));
    this.#votes = [];
    return this.#encoded;
  }
}

/**
 * The commit certificate of a Prepare and its authenticated Commits, which are in ascending order of signers.
 */
export function certificateOfVotes(proposal: Proposal, votes: readonly Vote[]): Certificate {
  if (votes.length > ENCODED_AT_ONCE_MAX) return new DeferredCertificate(proposal, votes);
  return commitCertificate(proposal, proofOfVotes(proposal.certificate, votes));
}

function proofOfVotes(prepare: Uint8Array, votes: readonly Vote[]): CommitProof {
  const commits = votes.map(({ share }) =>
    present(openShare(share), "an authenticated Commit must name its signer"),
  );
  return { prepare, commits };
}
