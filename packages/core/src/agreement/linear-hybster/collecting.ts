import { endCombining } from "../../effects/combining.ts";
import type { ReplicaId, SequenceNumber } from "../../kernel/ids.ts";
import { invariant, present } from "../../kernel/invariant.ts";
import { Certificate, MessageKind, type Vote } from "../../wire/peers/messages.ts";
import type { AgreementContext } from "../agreement.ts";
import type { Combined } from "../shared/trusted/phase.ts";
import { combineTicket } from "../shared/trusted/tickets.ts";
import type { ViewPosition } from "../shared/trusted/view-position.ts";
import { claimOf } from "./claims.ts";
import type { Slot } from "./slot.ts";

/** A peer counts as an active signer if it sent a share within this many slots. */
const ACTIVE_SIGNER_SLOTS = 8;

/** The collector's role: combines shares into commit certificates (linear-hybster.md 4). */
export class Collecting {
  readonly #context: AgreementContext;
  readonly #position: ViewPosition;
  /** The last slot for which each peer sent a share. Kept only if two shares are a quorum (`pairDecides`). */
  readonly #lastShareSlots = new Map<ReplicaId, SequenceNumber>();

  constructor(context: AgreementContext, position: ViewPosition) {
    this.#context = context;
    this.#position = position;
  }

  /**
   * Figure 6 of the DQBFT paper, CommitSig: stores a share of the last accepted view without verifying it.
   * Only the combined certificate is verified, which is far cheaper than verifying each share.
   */
  onCommitSig(from: ReplicaId, slot: Slot, vote: Vote): void {
    invariant(vote.seq === slot.seq, "a share counts in its own slot");
    slot.collecting = true;
    if (this.#context.faults.pairDecides) this.#lastShareSlots.set(from, slot.seq);
    slot.addShare(from, vote.digest, vote.share);
  }

  /**
   * Combines a quorum of shares if this replica is a collector of the slot. If two shares are a quorum, every
   * replica combines its own share with the primary's.
   */
  combine(slot: Slot): void {
    const { faults, instance, port } = this.#context;
    if (slot.commit !== null || slot.combining !== null || slot.proposal === null || !slot.certified) return;
    if (!faults.pairDecides && !this.#isCollector(slot)) return;
    const shares = slot.supporting(faults.quorum);
    if (shares.length < faults.quorum) return;
    slot.combining = slot.proposal;
    port.combine(combineTicket(slot.seq), claimOf(instance, slot.proposal), shares);
  }

  /**
   * Returns the new commit certificate, which a collector also sends to its peers. Returns null if the slot
   * has a certificate already, or if a share was invalid. In the latter case the remaining shares are
   * combined again.
   */
  onCombined(slot: Slot, result: Combined): Certificate | null {
    const combined = present(slot.combining, "shares were combined over a proposal");
    const { view, seq, digest, extension } = combined;
    slot.combining = null;
    // A view change has discarded the shares of an earlier view.
    const source = view === this.#position.baseView ? slot.shares : null;
    const aggregate = endCombining(result, source, this.#context.port);
    if (slot.commit !== null) return null;
    if (aggregate === null) {
      this.combine(slot);
      return null;
    }
    const commit = new Certificate({ kind: MessageKind.Commit, view, seq, digest, extension, aggregate });
    if (this.#isCollector(slot)) this.#publish(commit);
    return commit;
  }

  #isCollector(slot: Slot): boolean {
    return slot.collecting || this.#position.basePrimary === this.#context.self;
  }

  /**
   * Figure 6, Commit: sends the certificate to all peers. If two shares are a quorum, skips the active
   * signers, because they build the certificate themselves.
   */
  #publish(commit: Certificate): void {
    const { self, faults, port } = this.#context;
    if (!faults.pairDecides) return port.broadcast(commit);
    for (let peer = 0; peer < faults.n; peer += 1) {
      const lastShare = this.#lastShareSlots.get(peer) ?? Number.NEGATIVE_INFINITY;
      if (peer !== self && lastShare < commit.seq - ACTIVE_SIGNER_SLOTS) port.send(peer, commit);
    }
  }
}
