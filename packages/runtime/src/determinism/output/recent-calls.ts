import type { ObservedCall } from "@destiny/core/replica/execution/operation-runner";
import type { Outcome } from "@destiny/core/wire/clients/reply";
import { describeError } from "./error-description.ts";
import { reportText } from "./service-report.ts";
import { isHeavy } from "./thrown-values.ts";

/** Limits on the calls that a replica keeps in memory for its operator. */
export const CALL_LIMITS = {
  /** Calls that have returned. As many failed calls are kept apart, where traffic cannot displace them. */
  kept: 200,
  /** Bytes of a call with its argument, of its result, and of its output. */
  bytesMax: 4_096,
} as const;

/** A call whose byte arrays are cut after one byte more than the limit. */
export interface RecentCall extends ObservedCall {
  /** Counts the calls of this process. */
  readonly number: number;
  readonly outcome: Outcome;
  /** Stands in for an `error` that may hold much memory. */
  readonly errorText: string | undefined;
  readonly output: Uint8Array;
  /** By this machine's clock; null for a call that was replayed after a restart. */
  readonly at: number | null;
}

/** A {@link RecentCall} with the lengths of its bytes, because making views takes longer than copying. */
interface KeptCall extends Omit<RecentCall, "operation" | "outcome" | "output"> {
  readonly start: number;
  readonly outputBytes: number;
  readonly operationBytes: number;
  /** The length of the result, or the outcome of a failed call. */
  readonly result: number | Outcome;
}

const ROOM = CALL_LIMITS.bytesMax + 1;

/** The latest calls. Adding one mostly copies bytes: JSON and stacks are decoded when somebody looks. */
export class RecentCalls {
  readonly #bytes = Buffer.alloc(2 * CALL_LIMITS.kept * 3 * ROOM);
  /** Two rings: even places for calls that have returned, and odd ones for failed calls. */
  readonly #calls: (KeptCall | undefined)[] = Array.from({ length: 2 * CALL_LIMITS.kept });
  #returned = 0;
  #failed = 0;

  add({ operation, occasion, outcome, error, usage }: ObservedCall, output: string, at: number | null): void {
    // An empty operation only tests whether the cluster serves.
    if (outcome === null || operation.length === 1) return;
    if (outcome.ok) this.#returned += 1;
    else this.#failed += 1;
    const place = (outcome.ok ? 2 * this.#returned : 2 * this.#failed + 1) % this.#calls.length;
    const start = place * 3 * ROOM;
    // The text is copied, because its parts would keep a long message in memory.
    const errorText =
      !outcome.ok && isHeavy(error) ? Buffer.from(reportText(describeError(error))).toString() : undefined;
    this.#calls[place] = {
      number: this.#returned + this.#failed,
      start,
      outputBytes: output === "" ? 0 : this.#bytes.write(output, start, ROOM),
      operationBytes: this.#copy(operation, start + ROOM),
      result: outcome.ok ? this.#copy(outcome.result, start + 2 * ROOM) : outcome,
      occasion,
      error: errorText === undefined ? error : null,
      errorText,
      usage,
      at,
    };
  }

  /** The newest call first. The arrays are valid until the next call is added. */
  list(): RecentCall[] {
    return this.#calls
      .filter((call) => call !== undefined)
      .sort((a, b) => b.number - a.number)
      .map((call) => this.#withViews(call));
  }

  #withViews({ start, outputBytes, operationBytes, result, ...call }: KeptCall): RecentCall {
    const view = (from: number, length: number): Uint8Array => this.#bytes.subarray(from, from + length);
    return {
      ...call,
      output: view(start, outputBytes),
      operation: view(start + ROOM, operationBytes),
      outcome: typeof result === "number" ? { ok: true, result: view(start + 2 * ROOM, result) } : result,
    };
  }

  /** Returns the number of kept bytes. */
  #copy(bytes: Uint8Array, start: number): number {
    const kept = bytes.length > ROOM ? bytes.subarray(0, ROOM) : bytes;
    this.#bytes.set(kept, start);
    return kept.length;
  }
}
