import type { Instance } from "@destiny/core/agreement/shared/untrusted/instance";
import type { Around } from "@destiny/core/agreement/shared/untrusted/phase";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { invariant } from "@destiny/core/kernel/invariant";
import {
  type Certificate,
  MessageKind,
  type Proposal,
  type SlotDigest,
  Vote,
} from "@destiny/core/wire/peers/messages";
import { fastClaim, preparedClaim, proposalClaim } from "./claims.ts";
import { SbftShare } from "./messages.ts";
import type { Slot } from "./slot.ts";

/** Callbacks that send this replica's votes. */
export interface VotingEvents {
  /**
   * Called when this replica's shares are signed and logged. Messages sent now leave once the log is durable.
   */
  voted(slot: Slot, vote: SbftShare): void;
  /** Sends the commit share to a collector that sent the prepare certificate. */
  committed(to: ReplicaId, vote: Vote): void;
}

/** Signs this replica's shares for accepted proposals and for prepare certificates (sbft.md 4). */
export class Voting {
  /** The enclosing agreement instance, which tracks the slots in use and catches up with peers. */
  readonly #enclosing: Around<Slot>;
  readonly #instance: Instance<Slot>;
  readonly #events: VotingEvents;

  constructor(enclosing: Around<Slot>, events: VotingEvents) {
    this.#enclosing = enclosing;
    this.#instance = enclosing.instance;
    this.#events = events;
  }

  /** Votes, at most once per view, for an accepted proposal whose value is present (sbft.md 10.8). */
  vote(slot: Slot, { view, digest }: Proposal): void {
    if (slot.voting === view || slot.vote?.view === view || slot.proof !== null) return;
    slot.voting = view;
    const { context, jobs } = this.#instance;
    const subject = { view, seq: slot.seq, digest };
    const shares: { fast?: Uint8Array; share?: Uint8Array } = {};
    const signed = (): void => {
      const { fast, share } = shares;
      if (fast !== undefined && share !== undefined)
        this.#onSharesSigned(slot, new SbftShare({ ...subject, fast, share }));
    };
    jobs.certify(fastClaim(context.instance, subject), (result) => {
      if (result.type === "certified") shares.fast = result.share;
      signed();
    });
    jobs.certify(proposalClaim(context.instance, subject), (result) => {
      if (result.type === "certified") shares.share = result.share;
      signed();
    });
  }

  /** Handles a prepare certificate: persists it and answers with a commit share. */
  onPrepare(from: ReplicaId, prepare: Certificate): void {
    const { self, context, slots, low, view, active, votes } = this.#instance;
    const { seq } = prepare;
    if (seq <= low) return;
    if (!slots.contains(seq)) return this.#enclosing.pursue(seq);
    if (prepare.view > view || (prepare.view === view && !active)) this.#enclosing.ahead(from, prepare.view);
    if (prepare.view !== view || !votes) return;
    const slot = slots.obtain(seq);
    this.#enclosing.see(seq);
    if (slot.proof !== null) {
      if (from !== self) context.port.send(from, slot.proof);
      return;
    }
    this.#persistPrepare(slot, prepare);
    slot.waitingCollectors.add(from);
    this.#signCommit(slot, prepare);
  }

  /**
   * Persists the prepare certificate before the commit share is sent, because a view change must show it. The
   * value may be missing, since it can be fetched by digest.
   */
  #persistPrepare(slot: Slot, prepare: Certificate): void {
    const { prepared } = slot;
    if (prepared !== null && prepared.view >= prepare.view) {
      invariant(prepared.digest === prepare.digest, "prepare certificates of one view must agree");
      return;
    }
    slot.prepared = prepare;
    this.#instance.context.port.persist(slot.seq, prepare);
  }

  #signCommit(slot: Slot, { view, seq, digest }: Certificate): void {
    if (slot.commit?.view === view) return this.#sendCommit(slot, slot.commit);
    if (slot.commitSigningView === view) return;
    slot.commitSigningView = view;
    const { context, jobs } = this.#instance;
    const subject: SlotDigest = { view, seq, digest };
    jobs.certify(preparedClaim(context.instance, subject), (result) => {
      if (result.type !== "certified" || slot.commitSigningView !== view) return;
      slot.commitSigningView = -1;
      if (this.#instance.view !== view || !this.#instance.votes) return;
      slot.commit = new Vote({ kind: MessageKind.SbftCommitShare, ...subject, share: result.share });
      this.#sendCommit(slot, slot.commit);
    });
  }

  #sendCommit({ waitingCollectors }: Slot, vote: Vote): void {
    for (const asker of waitingCollectors) this.#events.committed(asker, vote);
    waitingCollectors.clear();
  }

  #onSharesSigned(slot: Slot, vote: SbftShare): void {
    if (slot.voting === vote.view) slot.voting = -1;
    const { view, votes, context } = this.#instance;
    if (vote.view !== view || !votes || slot.proof !== null) return;
    slot.vote = vote;
    context.port.persist(slot.seq, vote);
    this.#events.voted(slot, vote);
  }
}
