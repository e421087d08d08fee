import type { Micros } from "../../kernel/ids.ts";
import type { AgreementContext } from "../agreement.ts";

/** Maximum number of times that the retry delay doubles. */
const DOUBLINGS_MAX = 4;

/**
 * The retry delay: the pull delay, doubled for each consecutive failed attempt, up to a bound, and at least
 * what the links need.
 */
export function pullPause(
  { parameters, transit }: Pick<AgreementContext, "parameters" | "transit">,
  failedAttempts: number,
): Micros {
  return Math.max(
    parameters.pullDelay * 2 ** Math.min(failedAttempts, DOUBLINGS_MAX),
    transit?.retryDelay ?? 0,
  );
}
