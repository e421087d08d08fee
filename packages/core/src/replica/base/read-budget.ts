import type { Digest, Micros } from "../../kernel/ids.ts";
import { TokenBuckets } from "../../kernel/token-bucket.ts";
import { accountOf } from "../../wire/clients/user-id.ts";
import type { ReadSource } from "./read-source.ts";

/**
 * The period of the timer that renews budgets and ends waits. The timer runs only while reads are under way.
 */
export const TICK_MICROS: Micros = 50_000;

/** A unit of work is about a quarter of a millisecond. A signature costs four units. */
const SIGNATURE_UNITS = 4;
const BYTES_PER_UNIT = 16_384;

/** The cost of answering a question and signing the answer, in units of work. */
export function costOf(source: ReadSource, question: Uint8Array, answer: Uint8Array): number {
  const effort = (source.effort?.(question) ?? 0) + measuredCostOf(source);
  return SIGNATURE_UNITS + Math.floor(answer.length / BYTES_PER_UNIT) + effort;
}

/** The work that a source has done and nobody has paid for. */
export function measuredCostOf(source: ReadSource): number {
  return source.takeEffort?.() ?? 0;
}

/** A token bucket for each account. One user gets half of the organisation's tokens. */
export class CallerBudget extends TokenBuckets<Digest> {
  override hasTokens(caller: Digest): boolean {
    return super.hasTokens(caller) && super.hasTokens(accountOf(caller));
  }

  override spend(caller: Digest, units: number): void {
    const account = accountOf(caller);
    super.spend(account, units);
    if (account !== caller) super.spend(caller, 2 * units);
  }
}
