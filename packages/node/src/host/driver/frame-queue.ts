import type { ReplicaId } from "@destiny/core/kernel/ids";

/** The queue of one peer. */
interface PeerQueue {
  readonly frames: Uint8Array[];
  /** Index of the first waiting frame; earlier frames have been taken. */
  head: number;
  /** Total cost charged to the peer. Raised to the virtual time when the peer resumes after being idle. */
  totalCost: number;
}

/**
 * Fair queuing of frames: the peer with the lowest accumulated cost is served next, so a peer that sends more
 * delays only its own frames. The kernel's `FairQueue` counts items, and would let a peer with costly frames take
 * most of the time. Costs are in any unit. The caller must bound the size of the queue.
 */
export class FrameQueue {
  readonly #queues = new Map<ReplicaId, PeerQueue>();
  /**
   * Virtual time: the accumulated cost of the peer served last. An idle peer resumes here, without credit.
   */
  #virtualTime = 0;
  #length = 0;

  /** The number of frames that wait. */
  get length(): number {
    return this.#length;
  }

  /** Whether frames of more than half of the peers wait. Faulty peers alone cannot cause that. */
  get hasFramesOfMostPeers(): boolean {
    let lead = 0;
    for (const { head, frames } of this.#queues.values()) lead += head < frames.length ? 1 : -1;
    return lead > 0;
  }

  push(from: ReplicaId, frame: Uint8Array): void {
    let line = this.#queues.get(from);
    if (line === undefined) {
      line = { frames: [], head: 0, totalCost: 0 };
      this.#queues.set(from, line);
    }
    if (line.head === line.frames.length) line.totalCost = Math.max(line.totalCost, this.#virtualTime);
    line.frames.push(frame);
    this.#length += 1;
  }

  /**
   * Takes the next frame of the least-served peer that is not `excluded`; null if no such peer has a frame.
   */
  take(excluded: ReadonlySet<ReplicaId>): { readonly from: ReplicaId; readonly frame: Uint8Array } | null {
    let least: { readonly from: ReplicaId; readonly line: PeerQueue } | null = null;
    for (const [from, line] of this.#queues) {
      if (line.head === line.frames.length || (least !== null && line.totalCost >= least.line.totalCost))
        continue;
      if (!excluded.has(from)) least = { from, line };
    }
    if (least === null) return null;
    const { from, line } = least;
    this.#virtualTime = line.totalCost;
    const frame = line.frames[line.head];
    line.head += 1;
    this.#length -= 1;
    if (2 * line.head >= line.frames.length) {
      line.frames.splice(0, line.head);
      line.head = 0;
    }
    return frame === undefined ? null : { from, frame };
  }

  /** Adds the cost of processing a frame to the peer's total. */
  charge(from: ReplicaId, cost: number): void {
    const line = this.#queues.get(from);
    if (line !== undefined) line.totalCost += cost;
  }
}
