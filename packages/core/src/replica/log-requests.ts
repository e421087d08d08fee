import type { Effect } from "../effects/effects.ts";
import type { Outbox } from "../effects/port.ts";
import { Pull } from "../wire/messages.ts";

/**
 * An outbox filter that drops pulls for log ranges during a state transfer. The fetched state covers most of
 * those slots, and the pulls would compete with the transfer for network, disk and processor.
 */
export class LogRequests implements Outbox {
  readonly #outbox: Outbox;
  readonly #isFetching: () => boolean;

  constructor(outbox: Outbox, isFetching: () => boolean) {
    this.#outbox = outbox;
    this.#isFetching = isFetching;
  }

  push(effect: Effect): void {
    const isMessage = effect.type === "send" || effect.type === "broadcast";
    if (isMessage && isRange(effect.message) && this.#isFetching()) return;
    this.#outbox.push(effect);
  }
}

/**
 * Whether a message pulls several slots. A pull for one slot is let through, because a view change may need
 * it.
 */
function isRange(message: object): boolean {
  return message instanceof Pull && message.first < message.last;
}
