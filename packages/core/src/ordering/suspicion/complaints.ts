import type { ReplicaId, View } from "../../kernel/ids.ts";
import type { Complaint } from "../../wire/suspicion.ts";

interface Held {
  readonly complaint: Complaint;
  /** Ticks until the complaint expires. */
  left: number;
}

/**
 * The latest complaint of each replica about one instance. A complaint expires unless its signer repeats it,
 * so that complaints about unrelated delays do not add up to a view change (dqbft.md H24).
 */
export class Complaints {
  /** The complaints by signer. Allocated when the first complaint arrives. */
  #held: Map<ReplicaId, Held> | null = null;

  get any(): boolean {
    return this.#held !== null && this.#held.size > 0;
  }

  /** Stores a complaint for `ticks` ticks, unless its signer has already complained about a later view. */
  hold(complaint: Complaint, ticks: number): void {
    this.#held ??= new Map();
    const held = this.#held.get(complaint.signer);
    if (held !== undefined && held.complaint.view > complaint.view) return;
    this.#held.set(complaint.signer, { complaint, left: ticks });
  }

  /** The complaints about this view or a later one. */
  from(view: View): Complaint[] {
    const complaints: Complaint[] = [];
    for (const { complaint } of this.#held?.values() ?? [])
      if (complaint.view >= view) complaints.push(complaint);
    return complaints;
  }

  /** Discards the complaints about views below this one. */
  voidBelow(view: View): void {
    for (const [signer, { complaint }] of this.#held ?? [])
      if (complaint.view < view) this.#held?.delete(signer);
  }

  tick(): void {
    for (const [signer, held] of this.#held ?? []) {
      held.left -= 1;
      if (held.left < 0) this.#held?.delete(signer);
    }
  }
}
