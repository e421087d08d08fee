import { TrustedSlot } from "@destiny/core/agreement/shared/trusted/slot";
import { Votes } from "@destiny/core/agreement/shared/votes";
import type { View } from "@destiny/core/kernel/ids";
import type { Proposal, Vote } from "@destiny/core/wire/peers/messages";

/** Hybster's state for one sequence number. */
export class Slot extends TrustedSlot {
  /** The backups' Commits of any view: a decision does not depend on this replica's view (hybster.md 4). */
  readonly commits: Votes<Vote> = new Votes();

  /** The stored proposals: at most one each of the last accepted view, a later view and an earlier view. */
  get proposals(): readonly Proposal[] {
    return [this.proposal, this.later, this.earlier].filter((each) => each !== null);
  }

  hasProposalOf(view: View): boolean {
    return this.proposal?.view === view || this.later?.view === view || this.earlier?.view === view;
  }
}
