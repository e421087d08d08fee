import type { SequenceNumber } from "../../kernel/ids.ts";
import type { Anchor } from "../../wire/anchor.ts";

/** Status periods without a slot executed, after which peers' logs are given up. */
const STALLED_PERIODS = 3;
/**
 * For this many status periods after a transfer, one stalled period triggers the next transfer: the slots
 * after the installed state may also be gone from the peers' logs.
 */
const RECENT_PERIODS = 30;

/**
 * Decides when to start a state transfer: when the peers' logs do not help or would take longer. A small lag
 * is repaired from the logs.
 */
export class TransferTrigger {
  readonly #window: number;
  /**
   * The highest checkpoint that an instance has skipped to. That instance decides no earlier slots any more.
   */
  #floor: SequenceNumber = 0;
  #executed: SequenceNumber = 0;
  #stalled = 0;
  #sinceTransfer: number = RECENT_PERIODS;

  /**
   * `window` is the largest lag behind a stable checkpoint, in slots of the global order, that is repaired
   * from logs.
   */
  constructor(window: number) {
    this.#window = window;
  }

  /** An instance has moved to a stable checkpoint above what is executed. */
  onOutrun(anchor: Anchor): void {
    this.#floor = Math.max(this.#floor, anchor.seq);
  }

  onInstalled(): void {
    this.#sinceTransfer = 0;
    this.#stalled = 0;
  }

  /** A status period has passed. */
  tick(executed: SequenceNumber, newest: Anchor | null): void {
    this.#sinceTransfer += 1;
    const isBehind = newest !== null && newest.seq > executed;
    this.#stalled = isBehind && executed === this.#executed ? this.#stalled + 1 : 0;
    this.#executed = executed;
  }

  /** Whether the state has to be fetched, as far as is known. */
  isUrgent(executed: SequenceNumber, newest: Anchor | null): boolean {
    if (newest === null || newest.seq <= executed) return false;
    const patience = this.#sinceTransfer < RECENT_PERIODS ? 1 : STALLED_PERIODS;
    return this.#floor > executed || newest.seq - executed > this.#window || this.#stalled >= patience;
  }
}
