import type { ReplicaId, SequenceNumber } from "../../kernel/ids.ts";
import { present } from "../../kernel/invariant.ts";
import { Misbehaviour } from "../../kernel/misbehaviour.ts";
import type { SlotClaim } from "../../wire/claim.ts";
import { type Certificate, Proposal, type Vote } from "../../wire/messages.ts";
import type { Around, Certified, Combined, Phase } from "../shared/trusted/phase.ts";
import { claimOf } from "./claims.ts";
import { Collecting } from "./collecting.ts";
import { CollectorFallback } from "./collector-fallback.ts";
import { Slot } from "./slot.ts";

/**
 * Linear Hybster's voting phase (linear-hybster.md 2 to 4; DQBFT paper, 4.2 and 4.3.1). All replicas vote
 * with signature shares over the same bytes.
 *
 * 1. The trusted signer certifies the `claim` of an accepted Prepare, and `onSigned` stores the share.
 * 2. `sendVote` passes the share to `CollectorFallback`, which sends it to a collector, normally the primary.
 * 3. At the collector, `onVote` passes the share to `Collecting`, which combines a quorum of shares into a
 *    Commit certificate and sends the certificate to the peers. That certificate decides the slot.
 */
export class SharePhase implements Phase<Slot> {
  readonly #around: Around<Slot>;
  readonly #fallback: CollectorFallback;
  readonly #collecting: Collecting;

  constructor(around: Around<Slot>) {
    const { context, position } = around;
    this.#around = around;
    this.#fallback = new CollectorFallback(context, position);
    this.#collecting = new Collecting(context, position, (commit) => around.commit(commit));
  }

  slot(seq: SequenceNumber): Slot {
    return new Slot(seq);
  }

  claim(proposal: Proposal): SlotClaim {
    return claimOf(this.#around.context.instance, proposal);
  }

  certified(draft: Proposal, { share, certificate }: Pick<Certified, "share" | "certificate">): Proposal {
    return new Proposal({ ...draft, share, certificate });
  }

  /**
   * Counts the primary's share that a Prepare carries, but only if the primary itself sent the Prepare. The
   * Prepare's certificate does not cover the share, so a relay could have replaced it.
   */
  onProposal(from: ReplicaId, slot: Slot, proposal: Proposal): void {
    if (from === this.#primary) slot.addShare(from, proposal.digest, proposal.share);
  }

  onSigned(slot: Slot, { share }: Pick<Certified, "share">): void {
    const { digest } = present(slot.proposal, "a proposal that we signed");
    slot.share = share;
    slot.addShare(this.#around.context.self, digest, share);
  }

  sendVote(slot: Slot): void {
    if (!slot.decided) this.#fallback.sendShare(slot);
  }

  conclude(slot: Slot): void {
    this.#collecting.combine(slot);
  }

  /**
   * Collects a share of the base view, the last view whose NewView this replica accepted. Shares of other
   * views are not counted.
   */
  onVote(from: ReplicaId, vote: Vote): void {
    const { context, position, slots } = this.#around;
    const { view, seq } = vote;
    if (view > position.baseView) return this.#around.ahead(view, from);
    if (view < position.baseView || seq <= slots.low) return;
    if (!slots.contains(seq)) return context.port.report(from, Misbehaviour.OutsideWatermarks);
    const slot = slots.obtain(seq);
    if (slot.commit !== null) return;
    // The voter has a Prepare that this replica lacks. The share may be the only sign that it was lost.
    if (slot.proposal === null && this.#primary !== context.self) this.#around.pursue(seq);
    this.#collecting.onCommitSig(from, slot, vote);
  }

  onCombined(slot: Slot, result: Combined): void {
    this.#collecting.onCombined(slot, result);
  }

  onServed(from: ReplicaId, commit: Certificate, first: boolean): void {
    this.#fallback.onServed(from, commit, first);
  }

  rebase(): void {
    this.#fallback.rebase();
  }

  answer(to: ReplicaId, slot: Slot, values: boolean): number {
    return this.#fallback.answer(to, slot, values);
  }

  help(slot: Slot, age: number): void {
    this.#fallback.help(slot, age);
  }

  get #primary(): ReplicaId {
    const { position } = this.#around;
    return position.primary(position.baseView);
  }
}
