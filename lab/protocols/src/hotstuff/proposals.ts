import type { Port } from "@destiny/core/effects/port";
import type { ReplicaId, View } from "@destiny/core/kernel/ids";
import { Misbehaviour } from "@destiny/core/kernel/misbehaviour";
import type { Chain } from "./chain.ts";
import { type HotStuffBlock, leaderOf } from "./messages.ts";

/**
 * Accepts one block per view from its leader. Buffers each leader's newest block until the parent arrives.
 */
export class Proposals {
  readonly #n: number;
  /** The outlet for effects: the driver sends the messages, sets the timers and writes the log records. */
  readonly #port: Port;
  readonly #chain: Chain;
  /**
   * By leader: the last view in which it proposed. Further blocks of that view are ignored unless certified.
   */
  readonly #lastViewByLeader = new Map<ReplicaId, View>();
  readonly #waitingForParent = new Map<ReplicaId, HotStuffBlock>();

  constructor({ n, port, chain }: { readonly n: number; readonly port: Port; readonly chain: Chain }) {
    this.#n = n;
    this.#port = port;
    this.#chain = chain;
  }

  onBlock(from: ReplicaId, block: HotStuffBlock): void {
    const { view, justify, viewEnd, digest } = block;
    if (leaderOf(view, this.#n) !== from) return this.#port.report(from, Misbehaviour.NotForUs);
    const last = this.#lastViewByLeader.get(from) ?? 0;
    const other = this.#waitingForParent.get(from)?.digest ?? digest;
    if (view === last && this.#chain.get(digest) === undefined && other !== digest) {
      return this.#port.report(from, Misbehaviour.Equivocation);
    }
    // Ignore a block that does not prove that its view has begun, whose leader has already proposed in this
    // or a later view, or whose view is not above the highest certified one.
    const isEntered = (justify?.view ?? 0) === view - 1 || viewEnd !== null;
    if (!isEntered || view <= last || view <= this.#chain.highView) return;
    this.#lastViewByLeader.set(from, view);
    this.#waitingForParent.set(from, block);
  }

  /** Removes and yields the buffered blocks whose parents are now in the chain. */
  *ready(): Iterable<HotStuffBlock> {
    for (const [from, block] of this.#waitingForParent) {
      const hasParent = this.#chain.get(block.parent) !== undefined;
      if (hasParent || block.view < this.#chain.committed.view) this.#waitingForParent.delete(from);
      if (hasParent) yield block;
    }
  }
}
