import { peersOf, type ReplicaId, type View } from "../../../kernel/ids.ts";
import type { ViewChange } from "./messages.ts";

/**
 * The received ViewChanges. Keeps two per replica: its newest, and the one for the view to which this replica
 * is changing (dqbft.md 5).
 */
export class ViewChangeStore {
  /** The number f + 1: so many replicas include at least one correct replica. */
  readonly #oneCorrect: number;
  readonly #newestBySender = new Map<ReplicaId, ViewChange>();
  readonly #forTargetBySender = new Map<ReplicaId, ViewChange>();
  #targetView: View = 0;

  constructor(oneCorrect: number) {
    this.#oneCorrect = oneCorrect;
  }

  /**
   * Adds an authenticated ViewChange. If a sender has two for the same view, the one whose `base` (the last
   * view that the sender accepted) is higher wins.
   */
  add(viewChange: ViewChange): void {
    const { sender, to, base } = viewChange;
    const newest = this.#newestBySender.get(sender);
    if (newest === undefined || to > newest.to || (to === newest.to && base >= newest.base)) {
      this.#newestBySender.set(sender, viewChange);
    }
    const current = this.#forTargetBySender.get(sender);
    if (to === this.#targetView && base >= (current?.base ?? 0))
      this.#forTargetBySender.set(sender, viewChange);
  }

  /** Sets the view to which this replica is changing. */
  target(view: View): void {
    this.#targetView = view;
    this.#forTargetBySender.clear();
    for (const viewChange of this.#newestBySender.values()) this.add(viewChange);
  }

  /** The ViewChanges for the target view, sorted by sender. */
  get current(): readonly ViewChange[] {
    return [...this.#forTargetBySender.values()].sort((a, b) => a.sender - b.sender);
  }

  /** The newest ViewChange of each replica that asks for `view` or a higher one, lowest view first. */
  atLeast(view: View): readonly ViewChange[] {
    return [...this.#newestBySender.values()].filter(({ to }) => to >= view).sort((a, b) => a.to - b.to);
  }

  /** Whether f + 1 replicas, and so at least one correct replica, ask for this view or a higher one. */
  isBackedByCorrectReplica(view: View): boolean {
    return this.atLeast(view).length >= this.#oneCorrect;
  }

  /** The ViewChanges of others that take a peer along to `view`, for each peer that has not asked for it. */
  relays(view: View, self: ReplicaId, n: number): [ReplicaId, ViewChange][] {
    const reasons = this.atLeast(view).slice(0, this.#oneCorrect);
    const behind = peersOf(self, n).filter((peer) => (this.#newestBySender.get(peer)?.to ?? 0) < view);
    return reasons.flatMap((each) =>
      each.sender === self ? [] : behind.map((peer): [ReplicaId, ViewChange] => [peer, each]),
    );
  }

  /** If f + 1 replicas ask for views above `view`, the lowest of these views; otherwise null. */
  toJoin(view: View): View | null {
    const higher = this.atLeast(view + 1);
    return higher.length >= this.#oneCorrect ? (higher[0]?.to ?? null) : null;
  }
}
