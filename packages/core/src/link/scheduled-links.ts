import type { Micros, ReplicaId } from "../kernel/ids.ts";
import { type LinkState, type PeerLinks, UNMEASURED_LINKS } from "../kernel/peer-links.ts";
import { BackgroundQuota } from "./background-quota.ts";
import { type LinkHost, LinkScheduler } from "./link-scheduler.ts";
import { WindowCeiling } from "./window-ceiling.ts";

/** The schedulers of one replica's connections, and their measurements. */
export class ScheduledLinks<Item> implements PeerLinks, LinkHost {
  readonly now: () => Micros;
  readonly isBusy: () => boolean;
  readonly background: BackgroundQuota = new BackgroundQuota(this);
  readonly ceiling: WindowCeiling = new WindowCeiling(this);
  readonly #schedulers = new Map<ReplicaId, LinkScheduler<Item>>();
  /** The bytes of bulk that arrived on each peer's closed connections. */
  readonly #receivedBytes = new Map<ReplicaId, number>();

  constructor({ now, isBusy }: Pick<LinkHost, "now" | "isBusy">) {
    this.now = now;
    this.isBusy = isBusy;
  }

  get linkCount(): number {
    return this.#schedulers.size;
  }

  /** More than half of the links must be saturated, so that one slow or lying peer does not decide. */
  get areSaturated(): boolean {
    const now = this.now();
    let lead = 0;
    for (const scheduler of this.#schedulers.values())
      if (scheduler.hasCarriedBulk) lead += scheduler.isSaturated(now) ? 1 : -1;
    return lead > 0;
  }

  get areMostWaiting(): boolean {
    const waiting = [...this.#schedulers.values()].filter(({ waitingBytes }) => waitingBytes > 0);
    return 2 * waiting.length > this.linkCount;
  }

  of(peer: ReplicaId): LinkState {
    const scheduler = this.#schedulers.get(peer);
    if (scheduler !== undefined) return scheduler.state;
    return { ...UNMEASURED_LINKS.of(peer), isUp: false, receivedBytes: this.#receivedBytes.get(peer) ?? 0 };
  }

  /**
   * Makes the scheduler of a new connection, which replaces the peer's earlier one and queues at most
   * `bytesMax`.
   */
  open(peer: ReplicaId, bytesMax: number): LinkScheduler<Item> {
    const scheduler = new LinkScheduler<Item>(this, bytesMax);
    scheduler.receivedBytes = this.of(peer).receivedBytes;
    this.#schedulers.set(peer, scheduler);
    return scheduler;
  }

  close(peer: ReplicaId): void {
    this.#receivedBytes.set(peer, this.of(peer).receivedBytes);
    this.#schedulers.delete(peer);
  }
}
