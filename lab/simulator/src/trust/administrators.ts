import type { Digest } from "@destiny/core/kernel/ids";
import type { Administrators } from "@destiny/core/wire/members/approval";
import {
  digestOfReplacement,
  type ReadmissionApprovals,
  type Replacement,
} from "@destiny/core/wire/members/readmission";
import { lastingOf, type Preamble, signerApprovalStatement } from "@destiny/core/wire/statement";
import { digestOf } from "@destiny/crypto/hash/sha256";
import type { ModelKeys } from "./model-keys.ts";

/** The evidence of a signer without a hardware report. */
export const NO_EVIDENCE: Digest = "\0".repeat(32);

/**
 * The three administrators of a simulated cluster with external signers. Two of them must approve a new
 * signer.
 */
export class ModelAdministrators implements Administrators {
  readonly keys: readonly Digest[];
  readonly threshold = 2;
  readonly #modelKeys: ModelKeys;
  readonly #preamble: Preamble;

  constructor(modelKeys: ModelKeys, preamble: Preamble) {
    this.#modelKeys = modelKeys;
    this.#preamble = lastingOf(preamble);
    this.keys = [0, 1, 2].map((number) => modelKeys.publicKey(`administrator ${number}`));
  }

  /** Signs a replacement with these keys. Without `keys`, as many administrators sign as are needed. */
  approve(
    replacement: Replacement,
    keys: readonly Digest[] = this.keys.slice(-this.threshold),
  ): ReadmissionApprovals {
    const digest = digestOfReplacement(replacement, digestOf);
    const statement = signerApprovalStatement(this.#preamble, digest);
    const approvals = keys.map((key) => ({
      key,
      signature: this.#modelKeys.signer(key)(statement),
      valid: null,
    }));
    return { evidence: replacement.evidence, digest, approvals };
  }
}
