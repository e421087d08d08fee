import type { Micros, ReplicaId, SequenceNumber, View } from "../../kernel/ids.ts";
import type { WatchContext } from "./watch-options.ts";

/** Decides whether bytes in transit explain the waits of one instance (dqbft.md 8). */
export class Excuse {
  #view: View = -1;
  #decided: SequenceNumber = 0;
  #tickedAt: Micros = 0;
  /** The time for which the instance has waited since its last decision or view change. */
  #stalled: Micros = 0;

  /**
   * Called at each tick of a wait. True if all leaders are alive, and one of them is still sending values at
   * a credible rate.
   */
  holds(
    { transit, unheard }: Pick<WatchContext, "transit" | "unheard">,
    { view, decided }: { readonly view: View; readonly decided: SequenceNumber },
    leaders: readonly ReplicaId[],
  ): boolean {
    if (transit === undefined) return false;
    const now = transit.links.now();
    const isStalled = view === this.#view && decided === this.#decided;
    // More than a timeout between two ticks means that nothing was awaited meanwhile.
    this.#stalled = isStalled ? this.#stalled + Math.min(now - this.#tickedAt, transit.durations.timeout) : 0;
    this.#view = view;
    this.#decided = decided;
    this.#tickedAt = now;
    if (leaders.some((each) => unheard.has(each))) return false;
    return leaders.some((each) => transit.mayBeSending(each) && !transit.isTrickling(each, this.#stalled));
  }
}
