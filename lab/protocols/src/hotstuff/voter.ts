import type { Jobs } from "@destiny/core/effects/jobs";
import type { Port } from "@destiny/core/effects/port";
import type { InstanceId, ReplicaId, View } from "@destiny/core/kernel/ids";
import { Vote } from "@destiny/core/wire/peers/messages";
import type { BlockPosition, Chain, ChainedBlock } from "./chain.ts";
import { voteClaim } from "./claims.ts";
import { type HotStuffBlock, HotStuffKind, HotStuffState, leaderOf } from "./messages.ts";

export interface VoterOptions {
  readonly self: ReplicaId;
  readonly n: number;
  readonly instance: InstanceId;
  /** The outlet for effects: the driver sends the messages, sets the timers and writes the log records. */
  readonly port: Port;
  /** Asks the driver to sign claims and to combine shares, and calls back with each result. */
  readonly jobs: Jobs;
  readonly chain: Chain;
  /** Replicas presumed down. A vote whose collector is one of them is broadcast instead (hotstuff.md 7). */
  readonly unheard: ReadonlySet<ReplicaId>;
  /**
   * Passes this replica's vote to its own vote collection. If the next leader, which collects the votes,
   * fails, every replica forms the certificate from the votes that time-out messages carry (hotstuff.md
   * 11.1).
   */
  readonly own: (vote: Vote) => void;
}

/**
 * Casts at most one vote per view, and logs the voting state so that the rule also holds after a restart
 * (hotstuff.md 4 and 5).
 */
export class Voter {
  readonly #options: VoterOptions;
  #votedView: View = 0;
  #votedBlock: BlockPosition | null = null;
  #vote: Vote | null = null;

  constructor(options: VoterOptions) {
    this.#options = options;
  }

  /** The last view in which this replica voted or timed out. */
  get votedView(): View {
    return this.#votedView;
  }

  /** The last vote; null before the first is signed. */
  get vote(): Vote | null {
    return this.#vote;
  }

  /**
   * Whether this replica may vote for a block: the `safeNode` rule of the HotStuff paper. A block's `justify`
   * always certifies its parent, so comparing that certificate's view with the lock is sufficient.
   */
  allows({ view, block }: ChainedBlock): boolean {
    return view > this.#votedView && (block?.justify?.view ?? 0) >= this.#options.chain.lockedView;
  }

  cast(link: ChainedBlock): void {
    const { view, seq, digest } = link;
    this.#votedView = view;
    this.#votedBlock = { view, seq, digest };
    this.#logWithAncestors(link);
    this.#logState();
    this.#sign(this.#votedBlock);
  }

  /** Durably records that this replica will not vote in `view` or any earlier view. */
  abstain(view: View): void {
    if (view <= this.#votedView) return;
    this.#votedView = view;
    this.#logState();
  }

  recover({ votedView, voted }: HotStuffState): void {
    this.#votedView = votedView;
    this.#votedBlock = voted;
  }

  /** Signs and sends the last vote again after a restart, since it may have been lost. */
  resume(): void {
    if (this.#votedBlock !== null) this.#sign(this.#votedBlock);
  }

  /**
   * Logs the block and its ancestors that are not logged yet, such as fetched ones. A quorum certificate
   * promises that all these blocks survive a crash of all replicas.
   */
  #logWithAncestors(link: ChainedBlock): void {
    const blocks: HotStuffBlock[] = [];
    for (let each: ChainedBlock | null = link; each?.isDurable === false; each = each.parent) {
      each.isDurable = true;
      if (each.block !== null) blocks.push(each.block);
    }
    for (const block of blocks.reverse()) this.#options.port.persist(block.view, block);
  }

  #logState(): void {
    const { port, chain } = this.#options;
    const { lockedView, high } = chain;
    port.persist(
      0,
      new HotStuffState({ votedView: this.#votedView, lockedView, high, voted: this.#votedBlock }),
    );
  }

  #sign(place: BlockPosition): void {
    const { self, n, instance, port, jobs, unheard, own } = this.#options;
    jobs.certify(voteClaim(instance, place), (result) => {
      if (result.type !== "certified") return;
      const vote = new Vote({ kind: HotStuffKind.Vote, ...place, share: result.share });
      if (place.view >= (this.#vote?.view ?? 0)) this.#vote = vote;
      const collector = leaderOf(place.view + 1, n);
      if (unheard.has(collector)) port.broadcast(vote);
      else if (collector !== self) port.send(collector, vote);
      own(vote);
    });
  }
}
