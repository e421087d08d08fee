import { invariant } from "../../kernel/invariant.ts";
import { DecodeError } from "../reader.ts";

/**
 * Lets a request have more operations than a reply has room for at their largest results
 * (docs/design.md#large-results).
 */
export interface ResultBudget {
  /** No further operation runs once the results have this size: a multiple of 1 KiB, up to 1 MiB. */
  readonly bytes: number;
  /** Whether the request runs only if the client's previous request with a budget has stayed within it. */
  readonly follows: boolean;
}

/** A budget is a multiple of this size. */
export const BUDGET_UNIT_BYTES = 1_024;
const UNITS_MAX = 1_024;
/** The code of a budget takes the place of a request's number of commands, and is above all such numbers. */
const FIRST_CODE = 6_144;

/** Encodes a budget in 13 bits, and none as 0. */
export function codeOfBudget(budget: ResultBudget | undefined): number {
  if (budget === undefined) return 0;
  const { bytes, follows } = budget;
  const units = bytes / BUDGET_UNIT_BYTES;
  invariant(Number.isInteger(units) && units > 0 && units <= UNITS_MAX, "a budget has 1 to 1,024 KiB");
  return FIRST_CODE + 2 * (units - 1) + Number(follows);
}

/** Decodes 13 bits that are no number of commands. Throws {@link DecodeError}. */
export function budgetOfCode(code: number): ResultBudget {
  if (code < FIRST_CODE) throw new DecodeError("more items than allowed");
  return { bytes: (((code - FIRST_CODE) >> 1) + 1) * BUDGET_UNIT_BYTES, follows: code % 2 === 1 };
}
