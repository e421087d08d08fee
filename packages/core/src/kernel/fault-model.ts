/**
 * How many replicas may fail and in which way, and the quorum sizes that follow. All quorum arithmetic is in
 * this class.
 */
export class FaultModel {
  readonly kind: "byzantine" | "hybrid";
  /** The number of replicas in the cluster. */
  readonly n: number;
  /** The maximum number of replicas that may behave arbitrarily. */
  readonly f: number;
  /**
   * The number of votes that decide a slot. Any two quorums overlap enough to rule out conflicting decisions.
   */
  readonly quorum: number;
  /** The smallest number of votes that must include a vote of a correct replica: f + 1. */
  readonly oneCorrect: number;
  /**
   * For protocols with a fast path: how many replicas may be slow without ending that path (`c` of sbft.md
   * 1).
   */
  readonly c: number;

  private constructor(model: Pick<FaultModel, "kind" | "n" | "f" | "c" | "quorum">) {
    this.kind = model.kind;
    this.n = model.n;
    this.f = model.f;
    this.c = model.c;
    this.quorum = model.quorum;
    this.oneCorrect = model.f + 1;
  }

  /**
   * Number of votes that decide a slot on the fast path: all but c, which is 3f + c + 1 if n = 3f + 2c + 1
   * (sbft.md 1).
   */
  get fastQuorum(): number {
    return this.n - this.c;
  }

  /** Size of the smallest set that intersects every quorum. The replicas outside such a set cannot decide. */
  get inEveryQuorum(): number {
    return this.n - this.quorum + 1;
  }

  /**
   * The largest number of replicas that a protocol may wait for, since f may never answer: 2f + 2c + 1 if n =
   * 3f + 2c + 1, `VQ` of sbft.md 1.
   */
  get available(): number {
    return this.n - this.f;
  }

  /**
   * Minimum number of correct replicas that a fast quorum shares with any set of {@link available} replicas:
   * f + c + 1 if n = 3f + 2c + 1 (sbft.md 7).
   */
  get fastWitnesses(): number {
    return this.fastQuorum + this.available - this.n - this.f;
  }

  /**
   * Number of replicas that must sign a checkpoint before its slots are discarded: f + 1 with trusted
   * counters, otherwise a quorum (sbft.md 6).
   */
  get stability(): number {
    return this.kind === "hybrid" ? this.oneCorrect : this.quorum;
  }

  /**
   * Whether the proposer and one voter form a quorum, as with three replicas. A replica that votes for a
   * proposal then knows that the proposal is decided.
   */
  get pairDecides(): boolean {
    return this.quorum === 2;
  }

  /** Number of further votes that a quorum needs when `certain` votes are already counted. */
  quorumBeside(certain: number): number {
    return this.quorum - certain;
  }

  /**
   * The Byzantine model: n > 3f + 2c. Any two quorums share f + 1 replicas, and so at least one correct
   * replica. A quorum is 2f + c + 1 if n = 3f + 2c + 1. Among {@link available} replicas, two different
   * values cannot both have {@link fastWitnesses} votes.
   */
  static byzantine(n: number, c = 0): FaultModel {
    const f = Math.floor((n - 1 - 2 * c) / 3);
    return new FaultModel({ kind: "byzantine", n, f, c, quorum: Math.ceil((n + f + 1) / 2) });
  }

  /**
   * The Byzantine model of a protocol that has only a fast path: n > 5f. `c` is at least f, so the correct
   * replicas alone are a {@link fastQuorum}: 4f + 1 if n = 5f + 1, of which 2f + 1 are {@link fastWitnesses}.
   */
  static twoStep(n: number): FaultModel {
    let c = 0;
    while (FaultModel.byzantine(n, c).f > c) c += 1;
    return FaultModel.byzantine(n, c);
  }

  /**
   * The hybrid model: n > 2f. Trusted counters rule out equivocation, so two quorums need to share only one
   * replica. A quorum is a majority, which is f + 1 if n = 2f + 1. For even n, f + 1 would be unsafe: at n =
   * 4, two disjoint pairs could each decide (see the beginning of hybster.md).
   */
  static hybrid(n: number): FaultModel {
    const f = Math.floor((n - 1) / 2);
    return new FaultModel({ kind: "hybrid", n, f, c: 0, quorum: Math.floor(n / 2) + 1 });
  }
}
