import type { Digest, ReplicaId, View } from "../../../kernel/ids.ts";
import type { Change } from "./changes.ts";
import type { PbftViewChangeAck, ViewChangeName } from "./messages.ts";

/** A view change with the digest of its content. */
export interface ChangeWithDigest<C extends Change> {
  readonly message: C;
  readonly digest: Digest;
}

/** A peer's confirmation that it received the view change with this digest, for this view. */
interface Acknowledgement {
  readonly view: View;
  readonly digest: Digest;
}

/**
 * Stores other replicas' view changes. For each sender it keeps the view change for this replica's target
 * view and the newest one for a higher view (dqbft.md 5).
 *
 * Unsigned view changes are authenticated in two ways. The new primary counts other replicas'
 * acknowledgements of them, of which the newest per replica is kept. A backup that lacks a view change named
 * in a NewView counts the replicas that forward it, its vouchers.
 */
export class ChangeStore<C extends Change> {
  readonly #vouchersNeeded: number;
  #view: View = 0;
  #forTargetView = new Map<ReplicaId, ChangeWithDigest<C>>();
  readonly #forHigherViews = new Map<ReplicaId, ChangeWithDigest<C>>();
  /** Acknowledgements by the sender of the view change, then by the acknowledging replica. */
  readonly #acks = new Map<ReplicaId, Map<ReplicaId, Acknowledgement>>();
  /** Cached acknowledgement counts by sender. A new acknowledgement invalidates the entry. */
  readonly #ackCounts = new Map<ReplicaId, { readonly held: ChangeWithDigest<C>; readonly count: number }>();
  readonly #vouchersByDigest = new Map<
    Digest,
    { readonly held: ChangeWithDigest<C>; readonly by: Set<ReplicaId> }
  >();

  /**
   * `vouchersNeeded` is the number of replicas that must forward a view change before this replica accepts it
   * as authentic (pbft.md 7).
   */
  constructor(vouchersNeeded: number) {
    this.#vouchersNeeded = vouchersNeeded;
  }

  /** Sets the view to which this replica is changing, and drops the view changes for lower views. */
  moveTo(view: View): void {
    this.#view = view;
    this.#forTargetView = new Map(
      [...this.#forHigherViews].filter(([, { message }]) => message.view === view),
    );
    for (const [sender, { message }] of this.#forHigherViews)
      if (message.view <= view) this.#forHigherViews.delete(sender);
    this.#vouchersByDigest.clear();
  }

  /**
   * Adds a view change. Returns the stored one for that sender and view, which is the first that arrived, or
   * null if the view change is obsolete.
   */
  add(held: ChangeWithDigest<C>): ChangeWithDigest<C> | null {
    const { sender, view } = held.message;
    if (view < this.#view) return null;
    const of = view === this.#view ? this.#forTargetView : this.#forHigherViews;
    const before = of.get(sender);
    if (before !== undefined && before.message.view >= view)
      return before.message.view === view ? before : null;
    of.set(sender, held);
    return held;
  }

  get current(): ReadonlyMap<ReplicaId, ChangeWithDigest<C>> {
    return this.#forTargetView;
  }

  /** Number of senders that ask for this replica's view or a higher one. */
  get senderCount(): number {
    let count = this.#forTargetView.size;
    for (const sender of this.#forHigherViews.keys()) if (!this.#forTargetView.has(sender)) count += 1;
    return count;
  }

  /**
   * The view to join: the lowest view above this replica's that a sender asks for, provided that `threshold`
   * senders ask for higher views. Otherwise null (the join rule of pbft.md 7).
   */
  viewToJoin(threshold: number): View | null {
    if (this.#forHigherViews.size < threshold) return null;
    return Math.min(...[...this.#forHigherViews.values()].map(({ message }) => message.view));
  }

  acknowledge(from: ReplicaId, { view, sender, digest }: PbftViewChangeAck): void {
    const about = this.#acks.get(sender) ?? new Map<ReplicaId, Acknowledgement>();
    this.#acks.set(sender, about);
    this.#ackCounts.delete(sender);
    if ((about.get(from)?.view ?? -1) < view) about.set(from, { view, digest });
  }

  /** Whether `needed` replicas, besides the sender and this replica, have acknowledged the view change. */
  isAcknowledged(held: ChangeWithDigest<C>, self: ReplicaId, needed: number): boolean {
    const { sender } = held.message;
    if ((this.#acks.get(sender)?.size ?? 0) < needed) return false;
    let counted = this.#ackCounts.get(sender);
    if (counted?.held !== held) {
      counted = { held, count: this.#acknowledgements(held, self) };
      this.#ackCounts.set(sender, counted);
    }
    return counted.count >= needed;
  }

  #acknowledgements({ message, digest }: ChangeWithDigest<C>, self: ReplicaId): number {
    let count = 0;
    for (const [from, ack] of this.#acks.get(message.sender) ?? []) {
      const counts = from !== self && from !== message.sender;
      if (counts && ack.view === message.view && ack.digest === digest) count += 1;
    }
    return count;
  }

  /** Records that `from` has forwarded a view change that a NewView names, and so vouches for it. */
  vouch(from: ReplicaId, held: ChangeWithDigest<C>): void {
    const known = this.#vouchersByDigest.get(held.digest) ?? { held, by: new Set<ReplicaId>() };
    this.#vouchersByDigest.set(held.digest, known);
    known.by.add(from);
  }

  /** The named view change, if it came directly from its sender or has enough vouchers. */
  find({ sender, digest }: ViewChangeName, view: View): ChangeWithDigest<C> | null {
    for (const held of [this.#forTargetView.get(sender), this.#forHigherViews.get(sender)]) {
      if (held !== undefined && held.digest === digest && held.message.view === view) return held;
    }
    const vouched = this.#vouchersByDigest.get(digest);
    if (vouched === undefined || vouched.by.size < this.#vouchersNeeded) return null;
    const { message } = vouched.held;
    return message.sender === sender && message.view === view ? vouched.held : null;
  }
}
