import type { TimerId } from "../../../kernel/ids.ts";
import type { AgreementContext } from "../../agreement.ts";
import { pullPause } from "../pull-pause.ts";
import { TrustedTimer } from "../timers.ts";

/**
 * The retransmission timer, with backoff. It runs during a view change and while requested data is missing
 * (hybster.md 6.6).
 */
export class Resends {
  readonly #context: Pick<AgreementContext, "parameters" | "port" | "transit">;
  #isTimerSet = false;
  #attempts = 0;
  /** The expiries since the view changed. */
  #expiries = 0;

  constructor(context: Pick<AgreementContext, "parameters" | "port" | "transit">) {
    this.#context = context;
  }

  /** Returns true if `timer` is the retransmission timer. The caller must then retransmit. */
  onTimer(timer: TimerId): boolean {
    if (timer !== TrustedTimer.Resend) return false;
    this.#isTimerSet = false;
    this.#attempts += 1;
    this.#expiries += 1;
    return true;
  }

  /** Whether the timer has expired only once since the view changed. */
  get isEarly(): boolean {
    return this.#expiries === 1;
  }

  /** Resets the backoff after the view has changed. */
  restart(): void {
    this.#expiries = 0;
    this.#attempts = 0;
  }

  /** Keeps the timer running while `waiting` is true. Otherwise cancels it and resets the backoff. */
  await(waiting: boolean): void {
    const { port } = this.#context;
    if (waiting && !this.#isTimerSet) {
      this.#isTimerSet = true;
      port.setTimer(TrustedTimer.Resend, pullPause(this.#context, this.#attempts));
    } else if (!waiting && this.#isTimerSet) {
      this.#isTimerSet = false;
      port.cancelTimer(TrustedTimer.Resend);
    }
    if (!waiting) this.#attempts = 0;
  }

  /** Restarts the timer with the shortest delay, so that a new request does not inherit the backoff. */
  restartAtShortestDelay(): void {
    this.#attempts = 0;
    if (this.#isTimerSet) this.#context.port.cancelTimer(TrustedTimer.Resend);
    this.#isTimerSet = false;
    this.await(true);
  }
}
