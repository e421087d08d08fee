import { CLIENT_BYTES_MAX } from "@destiny/core/replica/state/retention/kept-replies";
import { BUDGET_UNIT_BYTES, type ResultBudget } from "@destiny/core/wire/clients/result-budget";
import { LIMITS } from "@destiny/core/wire/limits";
import type { OperationCall } from "./call.ts";
import type { ResultWindow } from "./result-window.ts";

/** A budget is this multiple of the expected results, and these bytes more. */
const MARGIN = { factor: 1.25, bytes: 32_768 };
/**
 * Replicas keep the replies to requests whose budgets have this sum. The rest of their room is for the one
 * result that exceeds its budget, and for the outcomes of the operations that do not run after that result.
 */
const BUDGETS_BYTES_MAX = CLIENT_BYTES_MAX - LIMITS.resultBytesMax - 65_536;

/** Gives budgets to the bundles of a lane, and tracks those in flight (docs/design.md#large-results). */
export class ResultBudgets {
  readonly #results: ResultWindow;
  /** The budgets in flight, oldest first, each with `#sentBytes` from before it was sent. */
  readonly #inFlight = new Map<ResultBudget, number>();
  #sentBytes = 0;
  #isExceeded = false;

  constructor(results: ResultWindow) {
    this.#results = results;
  }

  get inFlight(): number {
    return this.#inFlight.size;
  }

  /** Whether the lane must wait, because the requests in flight will return calls that have not run. */
  get awaitsReturns(): boolean {
    return this.#isExceeded;
  }

  /** The budget for the next bundle; undefined if it needs none, and null if it must wait for a reply. */
  budgetFor(calls: readonly OperationCall[], keepsOrder: boolean): ResultBudget | null | undefined {
    const follows = keepsOrder && this.#inFlight.size > 0;
    let largest = 0;
    for (const call of calls) largest += call.resultBytes;
    if (!follows && (largest <= LIMITS.requestResultsBytesMax || calls.length === 1)) return undefined;

    let expected = 0;
    for (const call of calls) expected += this.#results.expectedBytesOf(call);
    const units = Math.ceil((MARGIN.factor * expected + MARGIN.bytes) / BUDGET_UNIT_BYTES);
    const bytes = units * BUDGET_UNIT_BYTES;
    const [before = this.#sentBytes] = this.#inFlight.values();
    return this.#sentBytes - before + bytes > BUDGETS_BYTES_MAX ? null : { bytes, follows };
  }

  onSent(budget: ResultBudget): void {
    this.#inFlight.set(budget, this.#sentBytes);
    this.#sentBytes += budget.bytes;
  }

  /** Called when a request has ended, with whether its reply has returned calls that have not run. */
  onEnded(budget: ResultBudget, hasReturned: boolean): void {
    this.#inFlight.delete(budget);
    this.#isExceeded = (this.#isExceeded || hasReturned) && this.#inFlight.size > 0;
  }
}
