import type { Jobs } from "@destiny/core/effects/jobs";
import { ShareCollection } from "@destiny/core/effects/share-collection";
import type { FaultModel } from "@destiny/core/kernel/fault-model";
import type { InstanceId, ReplicaId, View } from "@destiny/core/kernel/ids";
import { Certificate, type Vote } from "@destiny/core/wire/peers/messages";
import { voteClaim } from "./claims.ts";
import { HotStuffKind } from "./messages.ts";

/** Maximum number of views whose votes are collected at once. A later view evicts the oldest. */
const VIEWS_MAX = 8;

export interface BallotOptions {
  readonly instance: InstanceId;
  readonly faults: FaultModel;
  /** Asks the driver to sign claims and to combine shares, and calls back with each result. */
  readonly jobs: Jobs;
  /** Called with each quorum certificate formed. */
  readonly certified: (certificate: Certificate) => void;
}

/** Collects votes and combines them into quorum certificates. Each replica has one vote in each view. */
export class Ballot {
  readonly #options: BallotOptions;
  readonly #votesByView = new Map<View, ShareCollection>();
  /** The highest view with a known certificate. Votes up to this view are ignored. */
  #certifiedView: View = 0;

  constructor(options: BallotOptions) {
    this.#options = options;
  }

  add(from: ReplicaId, vote: Vote): void {
    const { view, share } = vote;
    if (view <= this.#certifiedView) return;
    const votes = this.#votesIn(view);
    if (votes?.add(from, subjectOf(vote), share) === true) this.#combine(vote, votes);
  }

  /** Discards the votes up to and including `view`, for which a certificate is known. */
  settle(view: View): void {
    if (view <= this.#certifiedView) return;
    this.#certifiedView = view;
    for (const each of this.#votesByView.keys()) if (each <= view) this.#votesByView.delete(each);
  }

  #votesIn(view: View): ShareCollection | null {
    const known = this.#votesByView.get(view);
    if (known !== undefined) return known;
    if (this.#votesByView.size >= VIEWS_MAX) {
      const oldest = Math.min(...this.#votesByView.keys());
      if (oldest > view) return null;
      this.#votesByView.delete(oldest);
    }
    const votes = new ShareCollection();
    this.#votesByView.set(view, votes);
    return votes;
  }

  #combine(vote: Vote, votes: ShareCollection): void {
    const { instance, faults, jobs, certified } = this.#options;
    const { view, seq, digest } = vote;
    const shares = votes.acquire(subjectOf(vote), faults.quorum);
    if (shares === null) return;

    jobs.combineFrom(votes, voteClaim(instance, vote), shares, (aggregate) => {
      if (aggregate === null) return this.#combine(vote, votes);
      const kind = HotStuffKind.Certificate;
      certified(new Certificate({ kind, view, seq, digest, extension: 0, aggregate }));
    });
  }
}

/** The key that groups equal votes within a view: the block's height and digest. */
function subjectOf({ seq, digest }: Vote): string {
  return `${seq} ${digest}`;
}
