import { multiplierAfter } from "../../kernel/doublings.ts";
import { TICKS_PER_DELAY } from "../../kernel/durations.ts";
import type { TimerId } from "../../kernel/ids.ts";
import type { AgreementContext } from "../agreement.ts";
import { CHAIN_MAX } from "./trusted/messages.ts";

/**
 * The timeout grows at least once per this many failed view changes. Deviation: dqbft.md 8 doubles the
 * timeout only after all n primaries have been tried. With hundreds of replicas the timeout would grow so
 * slowly that the limit of {@link CHAIN_MAX} consecutive failed view changes would be reached within days.
 */
const ROUND_MAX: number = CHAIN_MAX / 16;

/**
 * Limits how long a view change may take before the next view is tried (hybster.md 6.6, pbft.md 11, dqbft.md
 * C10).
 */
export class ViewChangeTimer {
  readonly #context: Pick<AgreementContext, "faults" | "parameters" | "port" | "transit">;
  readonly #timer: TimerId;
  /** Number of view changes that timed out, less one for each entered view that decided a slot. */
  #failures = 0;
  /** Whether a view was entered and has not decided a slot yet. */
  #awaitsFirstDecision = false;
  #running = false;

  constructor(context: Pick<AgreementContext, "faults" | "parameters" | "port" | "transit">, timer: TimerId) {
    this.#context = context;
    this.#timer = timer;
  }

  /**
   * Starts the timer unless it is running. Call it only when enough replicas have joined the view change, or
   * replicas that time out alone would never meet in one view.
   */
  start(): void {
    if (this.#running) return;
    this.#running = true;
    const { faults, parameters, port, transit } = this.#context;
    const round = Math.min(faults.n, ROUND_MAX);
    // The retry delay has two round trips.
    const delay = Math.max(parameters.viewChangeDelay, (TICKS_PER_DELAY / 2) * (transit?.retryDelay ?? 0));
    port.setTimer(this.#timer, delay * multiplierAfter(this.#failures, round));
  }

  stop(): void {
    if (this.#running) this.#context.port.cancelTimer(this.#timer);
    this.#running = false;
  }

  /** Returns true if `timer` is the view change timer, which means that no NewView came in time. */
  onTimer(timer: TimerId): boolean {
    if (timer !== this.#timer) return false;
    this.#running = false;
    return true;
  }

  /** Records that a view change timed out. */
  failed(): void {
    this.#failures += 1;
  }

  entered(): void {
    this.#awaitsFirstDecision = true;
    this.stop();
  }

  /**
   * The first decision in a view cancels one earlier failure, so the timeout shrinks again (dqbft.md C10).
   */
  decided(): void {
    if (this.#awaitsFirstDecision) this.#failures = Math.max(0, this.#failures - 1);
    this.#awaitsFirstDecision = false;
  }
}
