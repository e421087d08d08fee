import type { Jobs } from "../../../effects/jobs.ts";
import { BoundedMap } from "../../../kernel/containers/bounded-map.ts";
import type { Digest } from "../../../kernel/ids.ts";
import type { ReadClaim } from "../../../wire/claim.ts";
import { ReadShare } from "../../../wire/clients/read-messages.ts";

const SHARES_KEPT = 1_024;

type Taker = (share: ReadShare) => void;

/** Signs this replica's answer to a question once, however many replicas collect shares for it. */
export class OwnShares {
  readonly #jobs: Jobs;
  readonly #signed = new BoundedMap<Digest, ReadShare>(SHARES_KEPT);
  readonly #signing = new Map<Digest, Set<Taker>>();

  constructor(jobs: Jobs) {
    this.#jobs = jobs;
  }

  /**
   * Passes on the share that is signed or being signed. Returns false if there is none. A taker that waits
   * already is called only once.
   */
  reuse(subject: Digest, take: Taker): boolean {
    const signed = this.#signed.get(subject);
    if (signed === undefined) return this.#signing.get(subject)?.add(take) !== undefined;
    take(signed);
    return true;
  }

  sign(claim: ReadClaim, take: Taker): void {
    if (this.reuse(claim.subject, take)) return;
    const takers = new Set([take]);
    this.#signing.set(claim.subject, takers);
    this.#jobs.certify(claim, (result) => {
      this.#signing.delete(claim.subject);
      if (result.type !== "certified") return;
      const share = new ReadShare({ ...claim, share: result.share });
      this.#signed.set(claim.subject, share);
      for (const taker of takers) taker(share);
    });
  }
}
