import { configurationOf } from "../../../kernel/configurations.ts";
import type { ReplicaId, SequenceNumber, View } from "../../../kernel/ids.ts";
import type { Anchor } from "../../../wire/anchor.ts";
import { FIRST_STANDING, type InstanceAddress, primaryOf, type Standing } from "../../agreement.ts";
import { type Base, FIRST_BASE, type Law, lowIn } from "./validity.ts";

/** The current view, base view and stable checkpoint of an instance, shared by all its parts. */
export class ViewPosition {
  readonly address: InstanceAddress;
  readonly law: Law;
  /** The current view, or the target view during a view change: `view` of hybster.md 3. */
  view: View = 0;
  active = true;
  /** The last NewView that we accepted: `stableView`. */
  base: Base = FIRST_BASE;
  /** The last view that we entered: a base accepted on the way to a later view is not entered. */
  entered: Standing = FIRST_STANDING;
  /** The newest stable checkpoint known. */
  anchor: Anchor | null = null;
  /** The last slot that `anchor` covers, whether executed here or not: `ls`. */
  stable: SequenceNumber = 0;
  /** Our subsystem refused to sign: its counter is ahead of our log, so we count against f until healed. */
  signerRefused = false;

  constructor(address: InstanceAddress, law: Law) {
    this.address = address;
    this.law = law;
  }

  get baseView(): View {
    return this.base.standing.view;
  }

  /**
   * Whether this replica's trusted subsystem may vote in the base view: its identity was admitted in the
   * base's configuration or an earlier one (hybster.md 10.1). An identity that is not admitted never votes.
   */
  get counts(): boolean {
    const { members, faults } = this.address;
    return configurationOf(this.baseView, faults.n) >= members.ownSince;
  }

  /** Whether nothing may be signed in the base. */
  get cannotSign(): boolean {
    return this.signerRefused || !this.counts;
  }

  primary(view: View): ReplicaId {
    return primaryOf(this.address, view);
  }

  /** Adopts the anchor if it is newer than the present one, and returns whether it was. */
  adopt(anchor: Anchor | null): boolean {
    if (anchor === null || anchor.seq <= (this.anchor?.seq ?? -1)) return false;
    this.anchor = anchor;
    this.stable = Math.max(this.stable, lowIn(this.law, anchor));
    return true;
  }
}
