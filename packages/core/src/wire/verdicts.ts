import { invariant } from "../kernel/invariant.ts";
import type { Authenticity, Check, ClientCheck, ReadmissionCheck } from "./check.ts";

/** What a verifier returns for a list of checks: at each check's index, whether that check holds. */
export type Verdicts = readonly boolean[];

/**
 * Whether the check concerns a request, an approval or a readmission inside a message, and not the message
 * itself.
 */
export function hasSubject(check: Check): check is ClientCheck | ReadmissionCheck {
  return check.type === "client" || check.type === "admission";
}

/**
 * Hands a verifier's verdicts to the core, and returns whether the message is authentic: whether all checks
 * without a subject hold. If so, each other verdict is recorded in `valid` of its subject. A forged request
 * thus leaves its batch authentic, and is refused on arrival or skipped at execution (dqbft.md H8, H32).
 *
 * Verifiers change nothing; only this function records their verdicts. A verdict is kept with its subject
 * because execution reads the verdict much later, and a table of verdicts would need an entry for each
 * request.
 */
export function applyVerdicts(checks: readonly Check[], verdicts: Verdicts): boolean {
  invariant(verdicts.length === checks.length, "one verdict for each check");
  for (let index = 0; index < checks.length; index += 1) {
    if (verdicts[index] !== true && !hasSubject(checks[index] as Check)) return false;
  }
  for (let index = 0; index < checks.length; index += 1) {
    const check = checks[index] as Check;
    if (hasSubject(check)) (check.subject as Authenticity).valid = verdicts[index] === true;
  }
  return true;
}
