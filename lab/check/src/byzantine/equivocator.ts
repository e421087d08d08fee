import { encodeBatch, requestsOf } from "@destiny/core/wire/peers/batch";
import { type Certificate, type Message, Proposal, Vote } from "@destiny/core/wire/peers/messages";
import { Value } from "@destiny/core/wire/value";
import { digestOf } from "@destiny/crypto/hash/sha256";
import {
  BOTH,
  DispelBatch,
  type DispelVote,
  DispelVotes,
  ONE,
  ZERO,
} from "@destiny/protocols/dispel/messages";
import { HotStuffBlock, HotStuffTimeout } from "@destiny/protocols/hotstuff/messages";
import { PrimeAcks, PrimeBatch } from "@destiny/protocols/prime/messages";
import { SbftShare } from "@destiny/protocols/sbft/messages";
import { valueHash } from "@destiny/simulator/trust/value-hash";
import { type Behaviour, type Powers, someOthers, toEach } from "./behaviour.ts";

/** Tells one half of the replicas another value than the other half, in proposals and in votes. */
export function equivocator(powers: Powers): Behaviour {
  const { n, random, resigned } = powers;
  const deceived = someOthers(1 + random.below(Math.max(1, n - 2)), powers);
  const told = new OtherWords();
  return {
    sends(sending) {
      const { instance, message } = sending;
      const other = told.inPlaceOf(message);
      if (other === null) return null;
      const signed = resigned(instance, other);
      return toEach(sending, powers, (to) => (deceived.has(to) ? signed : message));
    },
  };
}

/** The conflicting messages for one half of the peers. Keeps the conflicting values, to vote for them. */
class OtherWords {
  /** The other value's digest, by the true one's. */
  readonly #digests = new Map<string, string>();
  /** HotStuff: what its block before justified, the oldest certificate that it can still build on. */
  #former: Certificate | null = null;
  /** HotStuff: its last batch with commands. */
  #batch: Value | null = null;

  /** Null if there is nothing else to say. */
  inPlaceOf(message: Message): Message | null {
    if (message instanceof Proposal && message.value !== null) {
      const value = otherValue(message.value);
      return this.#remember(message, new Proposal({ ...message, value, digest: value.digest }));
    }
    if (message instanceof HotStuffBlock) return this.#remember(message, this.#otherBlock(message));
    if (message instanceof HotStuffTimeout) {
      const { vote } = message;
      return vote && new HotStuffTimeout({ ...message, vote: this.#otherVote(vote) as Vote });
    }
    if (message instanceof Vote || message instanceof SbftShare) return this.#otherVote(message);
    if (message instanceof PrimeBatch) {
      return this.#remember(
        message,
        PrimeBatch.of({ ...message, value: otherValue(message.value) }, valueHash),
      );
    }
    if (message instanceof PrimeAcks) return new PrimeAcks(message.acks.map((ack) => this.#named(ack)));
    if (message instanceof DispelBatch) {
      return this.#remember(
        message,
        DispelBatch.of({ ...message, value: otherValue(message.value) }, valueHash),
      );
    }
    if (!(message instanceof DispelVotes)) return null;
    return new DispelVotes({ ...message, votes: message.votes.map((vote) => this.#opposite(vote)) });
  }

  /** Null if the other one says the same. */
  #remember<Kind extends Message & { readonly digest: string }>({ digest }: Kind, other: Kind): Kind | null {
    if (other.digest === digest) return null;
    this.#digests.set(digest, other.digest);
    return other;
  }

  #otherVote(vote: Vote | SbftShare): Vote | SbftShare {
    const digest = this.#digests.get(vote.digest) ?? digestOf(new TextEncoder().encode(vote.digest));
    return vote instanceof Vote ? new Vote({ ...vote, digest }) : new SbftShare({ ...vote, digest });
  }

  /** The same of another batch, if there is one. */
  #named<Kind extends { readonly digest: string }>(about: Kind): Kind {
    return { ...about, digest: this.#digests.get(about.digest) ?? about.digest };
  }

  /** Dispel: an echo of another batch, or the opposite in a consensus. */
  #opposite(vote: DispelVote): DispelVote {
    if ("digest" in vote) return this.#named(vote);
    return vote.values === BOTH ? vote : { ...vote, values: vote.values === ONE ? ZERO : ONE };
  }

  /**
   * A second block for its view. If the view before was given up, it may leave out blocks that correct
   * replicas are locked on; else it has other commands.
   */
  #otherBlock(block: HotStuffBlock): HotStuffBlock {
    const isEmpty = block.value.bytes.length === 0;
    const former = this.#former;
    const value = isEmpty ? (this.#batch ?? block.value) : otherValue(block.value);
    if (!isEmpty) this.#batch = block.value;
    this.#former = block.justify;
    const fields = block.viewEnd === null ? { ...block, value } : { ...block, justify: former };
    return HotStuffBlock.of(fields, valueHash);
  }
}

/** A value that says less: a batch without its first request, or nothing at all. */
function otherValue(value: Value): Value {
  // A copy: a value remembers its reading, and what was read elsewhere may have been a list of references.
  const requests = requestsOf(Value.of(value.bytes, valueHash), valueHash);
  if (requests.length > 1) return encodeBatch(requests.slice(1), valueHash);
  return Value.of(new Uint8Array(0), valueHash);
}
