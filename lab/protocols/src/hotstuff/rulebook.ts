import type { Digest, ReplicaId, View } from "@destiny/core/kernel/ids";
import type { Delivery, Rulebook } from "@destiny/core/ordering/orderer";
import type { Claim } from "@destiny/core/wire/claim";
import { type Message, Vote } from "@destiny/core/wire/peers/messages";
import { voteIn } from "./claims.ts";
import { HotStuffBlock, HotStuffKind } from "./messages.ts";

/** The block that a vote or a certificate supports. */
interface SupportedBlock {
  readonly view: View;
  readonly digest: Digest;
}

/**
 * The checker's rules for HotStuff: an executed block must be the first of three chained, certified blocks of
 * consecutive views, or an ancestor of such a block. No view may have two certified blocks (hotstuff.md 5 and
 * 12).
 */
export class ChainRules implements Rulebook {
  readonly #quorum: number;
  readonly #blocks = new Map<Digest, HotStuffBlock>();
  readonly #children = new Map<Digest, HotStuffBlock[]>();
  /** By block digest: the replicas that have signed a vote for the block. */
  readonly #voters = new Map<Digest, Set<ReplicaId>>();
  /**
   * By view and block: the replicas that have sent a vote or a certificate for the block. Votes that were
   * only signed do not count: a crash may lose such a vote, and the replica may then vote for another block.
   */
  readonly #supporters = new Map<string, Set<ReplicaId>>();
  /** By view: the block that a quorum supports. */
  readonly #certified = new Map<View, Digest>();

  constructor(quorum: number) {
    this.#quorum = quorum;
  }

  sent(message: Message, from: ReplicaId): string | null {
    if (message instanceof HotStuffBlock && !this.#blocks.has(message.digest)) {
      this.#blocks.set(message.digest, message);
      this.#children.set(message.parent, [...(this.#children.get(message.parent) ?? []), message]);
    }
    const wrong = supportedIn(message).map((supported) => this.#support(from, supported));
    return wrong.find((text) => text !== null) ?? null;
  }

  signed(replica: ReplicaId, claim: Claim): null {
    const vote = voteIn(claim);
    if (vote !== null) addTo(this.#voters, vote.digest, replica);
    return null;
  }

  #support(replica: ReplicaId, { view, digest }: SupportedBlock): string | null {
    if (addTo(this.#supporters, `${view} ${digest}`, replica) < this.#quorum) return null;
    const other = this.#certified.get(view) ?? digest;
    this.#certified.set(view, digest);
    return other === digest ? null : `view ${view} has two certified blocks`;
  }

  executed(_replica: ReplicaId, { seq, value }: Delivery): string | null {
    const isCommitted = [...this.#blocks.values()].some(
      (block) => block.seq === seq && block.value.digest === value.digest && this.#isCommitted(block),
    );
    return isCommitted ? null : `block ${seq} is executed, and no three certified blocks commit it`;
  }

  #isCommitted(block: HotStuffBlock): boolean {
    if (this.#certifiedSuccessors(block).some((second) => this.#certifiedSuccessors(second).length > 0))
      return true;
    return (this.#children.get(block.digest) ?? []).some((child) => this.#isCommitted(child));
  }

  /** The certified children of a block in the directly following view; none if the block is not certified. */
  #certifiedSuccessors(block: HotStuffBlock): readonly HotStuffBlock[] {
    if (!this.#isCertified(block)) return [];
    const next = this.#children.get(block.digest) ?? [];
    return next.filter((child) => child.view === block.view + 1 && this.#isCertified(child));
  }

  #isCertified({ digest }: HotStuffBlock): boolean {
    return (this.#voters.get(digest)?.size ?? 0) >= this.#quorum;
  }
}

/** The votes and certificates that a message contains. */
function supportedIn(message: Message): readonly SupportedBlock[] {
  if (message instanceof Vote && message.kind === HotStuffKind.Vote) return [message];
  const shown: Message & Partial<Record<"justify" | "high" | "vote", SupportedBlock | null>> = message;
  const { justify = null, high = null, vote = null } = shown;
  return [justify, high, vote].filter((supported) => supported !== null);
}

function addTo(sets: Map<string, Set<ReplicaId>>, key: string, replica: ReplicaId): number {
  const found = sets.get(key) ?? new Set();
  sets.set(key, found.add(replica));
  return found.size;
}
