import type { Jobs } from "../../effects/jobs.ts";
import type { Port } from "../../effects/port.ts";
import type { InstanceId, ReplicaId, View } from "../../kernel/ids.ts";
import { Vote } from "../../wire/messages.ts";
import type { BlockPosition, Chain, ChainedBlock } from "./chain.ts";
import { voteClaim } from "./claims.ts";
import { type HotStuffBlock, HotStuffKind, HotStuffState, leaderOf } from "./messages.ts";

export interface VoterOptions {
  readonly self: ReplicaId;
  readonly n: number;
  readonly instance: InstanceId;
  readonly port: Port;
  readonly jobs: Jobs;
  readonly chain: Chain;
  /** Replicas that seem to be down. Votes that one of them should collect go to all (hotstuff.md 7). */
  readonly unheard: ReadonlySet<ReplicaId>;
  /** Its own vote. If the collector has failed, every replica collects votes, which come with the time-outs (hotstuff.md 11.1). */
  readonly own: (vote: Vote) => void;
}

/** Votes, at most once in each view, and remembers that over a restart (hotstuff.md 4 and 5). */
export class Voter {
  readonly #options: VoterOptions;
  #votedView: View = 0;
  #voted: BlockPosition | null = null;
  #vote: Vote | null = null;

  constructor(options: VoterOptions) {
    this.#options = options;
  }

  /** The last view in which this replica has voted, or which it has given up. */
  get votedView(): View {
    return this.#votedView;
  }

  /** The last vote; null before the first is signed. */
  get vote(): Vote | null {
    return this.#vote;
  }

  /** `safeNode`: a block's parent is the one that it justifies, so the lock is compared by views alone. */
  allows({ view, block }: ChainedBlock): boolean {
    return view > this.#votedView && (block?.justify?.view ?? 0) >= this.#options.chain.lockedView;
  }

  cast(link: ChainedBlock): void {
    const { view, seq, digest } = link;
    this.#votedView = view;
    this.#voted = { view, seq, digest };
    this.#keep(link);
    this.#save();
    this.#sign(this.#voted);
  }

  /** Votes no more in this view. */
  abstain(view: View): void {
    if (view <= this.#votedView) return;
    this.#votedView = view;
    this.#save();
  }

  recover({ votedView, voted }: HotStuffState): void {
    this.#votedView = votedView;
    this.#voted = voted;
  }

  /** After a restart: nobody may have got the last vote. */
  resume(): void {
    if (this.#voted !== null) this.#sign(this.#voted);
  }

  /** A quorum certificate promises that the block outlives a crash of all replicas, and so do its ancestors: some were fetched. */
  #keep(link: ChainedBlock): void {
    const blocks: HotStuffBlock[] = [];
    for (let each: ChainedBlock | null = link; each?.isDurable === false; each = each.parent) {
      each.isDurable = true;
      if (each.block !== null) blocks.push(each.block);
    }
    for (const block of blocks.reverse()) this.#options.port.persist(block.view, block);
  }

  #save(): void {
    const { port, chain } = this.#options;
    const { lockedView, high } = chain;
    port.persist(0, new HotStuffState({ votedView: this.#votedView, lockedView, high, voted: this.#voted }));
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
