import type { FaultModel } from "@destiny/core/kernel/fault-model";
import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import type { Delivery, Rulebook } from "@destiny/core/ordering/orderer";
import type { Message } from "@destiny/core/wire/peers/messages";
import { DispelBatch, type DispelVote, DispelVotes, ONE } from "./messages.ts";

/**
 * The checker's rules for Dispel: batches execute in order of epoch and proposer, and each needs a quorum of
 * ready votes and, in one odd round, n − f support votes for 1 alone (dispel.md 10).
 */
export class EpochRules implements Rulebook {
  readonly #faults: FaultModel;
  /** The digest of each batch's value, by the digest of the batch. */
  readonly #values = new Map<Digest, Digest>();
  /** The senders of ready and support votes, keyed by epoch, proposer, and batch digest or round. */
  readonly #voters = new Map<string, Set<ReplicaId>>();
  /** By epoch and proposer: the batch digests that received a ready vote. */
  readonly #named = new Map<string, Set<Digest>>();
  /** By epoch and proposer: the rounds in which some replica supported 1 alone. */
  readonly #rounds = new Map<string, Set<number>>();
  #last = [0, 0] as readonly [number, number];

  constructor(faults: FaultModel) {
    this.#faults = faults;
  }

  sent(message: Message, from: ReplicaId): null {
    if (message instanceof DispelBatch) this.#values.set(message.digest, message.value.digest);
    else if (message instanceof DispelVotes) {
      for (const vote of message.votes) this.#count(from, `${message.epoch} ${vote.proposer}`, vote);
    }
    return null;
  }

  executed(_replica: ReplicaId, { seq, entry, value }: Delivery): string | null {
    const [epoch, proposer] = this.#last;
    if (seq < epoch || (seq === epoch && entry <= proposer)) {
      return `batch ${entry} of epoch ${seq} is executed after batch ${proposer} of epoch ${epoch}`;
    }
    this.#last = [seq, entry];
    const place = `${seq} ${entry}`;
    const isDelivered = [...(this.#named.get(place) ?? [])].some(
      (name) => this.#values.get(name) === value.digest && this.#has(this.#faults.quorum, `${place} ${name}`),
    );
    if (!isDelivered) return `batch ${entry} of epoch ${seq} is executed and no quorum has it`;
    const isIn = [...(this.#rounds.get(place) ?? [])].some(
      (round) => round % 2 === 1 && this.#has(this.#faults.available, `${place} ${round}`),
    );
    return isIn ? null : `batch ${entry} of epoch ${seq} is executed and was not decided to be part of it`;
  }

  #count(from: ReplicaId, place: string, vote: DispelVote): void {
    if ("digest" in vote) {
      if (vote.type === "echo") return;
      this.#add(this.#named, place, vote.digest);
      this.#add(this.#voters, `${place} ${vote.digest}`, from);
    } else if (vote.type === "support" && vote.values === ONE) {
      this.#add(this.#rounds, place, vote.round);
      this.#add(this.#voters, `${place} ${vote.round}`, from);
    }
  }

  #add<Key, Item>(sets: Map<Key, Set<Item>>, key: Key, item: Item): void {
    sets.set(key, (sets.get(key) ?? new Set()).add(item));
  }

  #has(enough: number, what: string): boolean {
    return (this.#voters.get(what)?.size ?? 0) >= enough;
  }
}
