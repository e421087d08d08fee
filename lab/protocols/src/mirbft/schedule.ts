import type { Agreement } from "@destiny/core/agreement/agreement";
import { leaderAt } from "@destiny/core/agreement/leaders";
import type { Digest, ReplicaId, SequenceNumber, View } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import type { Watched } from "@destiny/core/ordering/suspicion/watch-options";
import { ownerOf, type Turn, type Turns } from "./turns.ts";

/**
 * Assigns slots and clients to leaders in the current epoch and turn. Also presents the agreement's progress
 * to the `Watch` that detects stalls (mirbft.md 2 to 5).
 */
export class Schedule implements Watched {
  /** The current turn. All slots of earlier turns have executed. */
  turn: Turn = 0;
  readonly #agreement: Agreement;
  readonly #turns: Turns;

  constructor(agreement: Agreement, turns: Turns) {
    this.#agreement = agreement;
    this.#turns = turns;
  }

  get leaders(): readonly ReplicaId[] {
    return present(
      this.#agreement.standing.leaders,
      "Mir-BFT's agreement instance must have several leaders",
    );
  }

  leaderOf(seq: SequenceNumber): ReplicaId {
    return leaderAt(this.leaders, seq);
  }

  ownerOf(client: Digest, turn: Turn = this.turn): ReplicaId {
    return ownerOf(client, turn, this.leaders);
  }

  /**
   * Enforces the barrier: no leader proposes in a turn before it has executed the previous turn
   * (mirbft.md 3).
   */
  get mayPropose(): boolean {
    return this.#agreement.mayPropose && this.#agreement.nextSlot <= this.#turns.lastOf(this.turn);
  }

  /**
   * The slot up to which all leaders must propose: normally the highest known slot. Near the end of a turn it
   * is the turn's last slot, because a leader with commands may have no slot left in this turn.
   */
  get goal(): SequenceNumber {
    const last = this.#turns.lastOf(this.turn);
    const { known } = this.#agreement;
    return known > last - this.leaders.length ? last : known;
  }

  get view(): View {
    return this.#agreement.view;
  }

  get primary(): ReplicaId {
    return this.#agreement.primary;
  }

  get active(): boolean {
    return this.#agreement.active;
  }

  get decided(): SequenceNumber {
    return this.#agreement.decided;
  }

  /** The highest slot to wait for. Includes the slots up to `goal`, even if they have no proposal yet. */
  get known(): SequenceNumber {
    return Math.max(this.#agreement.known, this.goal);
  }

  suspect(view: View): void {
    this.#agreement.suspect(view);
  }
}
