import type { Effect } from "../../effects/effects.ts";
import type { Outbox } from "../../effects/port.ts";
import { Pull } from "../../wire/peers/messages.ts";
import type { RollbackDetection } from "../base/rollback-detection.ts";

/**
 * The outbox of all parts of a replica. It passes signing jobs through the `RollbackDetection`, and drops pulls for
 * several slots during a state transfer. The fetched state covers most of those slots, and the pulls would
 * compete with the transfer for network, disk and processor. A view change may need a pull for one slot.
 */
export class EffectFilter implements Outbox {
  readonly #outbox: Outbox;
  readonly #rollbackDetection: RollbackDetection | null;
  readonly #upcalls: { readonly isFetchingState: boolean };

  constructor(
    outbox: Outbox,
    rollbackDetection: RollbackDetection | null,
    upcalls: { readonly isFetchingState: boolean },
  ) {
    this.#outbox = outbox;
    this.#rollbackDetection = rollbackDetection;
    this.#upcalls = upcalls;
  }

  push(effect: Effect): void {
    const { type } = effect;
    // A vouch cannot contradict an earlier signature, and a read must not cause a write of milestones.
    if (type === "certify" && effect.claim.type !== "vouch" && this.#rollbackDetection !== null)
      return this.#rollbackDetection.certify(effect);
    if (type === "send" || type === "broadcast") {
      const { message } = effect;
      if (message instanceof Pull && message.first < message.last && this.#upcalls.isFetchingState) return;
    }
    this.#outbox.push(effect);
  }
}
