/** A reading that counts in the current round. */
export interface CountedReading {
  /** Milliseconds since 1970. */
  readonly clock: number;
  /**
   * The clock minus the replica's elapsed time: the sum of the steps of the clocks, as the replica knows
   * them.
   */
  readonly offset: number;
}

/** What the readings of a round must satisfy. */
export interface AgreementRule {
  /** f + 1. */
  readonly needed: number;
  readonly toleranceMillis: number;
  /** The offset that the earlier rounds have agreed on. */
  readonly offset: number;
}

/**
 * The clock and the offset on which enough readings agree (docs/design.md#the-agreed-time). The clock is the lowest
 * of the highest such group. Returns "offsets differ" if enough clocks agree but their offsets do not, and
 * null if too few clocks agree.
 */
export function agreementOf(
  readings: Iterable<CountedReading>,
  rule: AgreementRule,
): CountedReading | "offsets differ" | null {
  const descending = [...readings].sort((a, b) => b.clock - a.clock);
  let haveClocksAgreed = false;
  let first = 0;
  for (const [last, { clock }] of descending.entries()) {
    while ((descending[first] as CountedReading).clock - clock > rule.toleranceMillis) first += 1;
    if (last + 1 - first < rule.needed) continue;
    haveClocksAgreed = true;
    const offset = agreedOffset(descending.slice(first, last + 1), rule);
    if (offset !== null) return { clock, offset };
  }
  return haveClocksAgreed ? "offsets differ" : null;
}

/**
 * Finds enough offsets within the tolerance, and returns the value in their range that is nearest to the
 * present offset. The offset therefore changes only as far as a correct replica asks, and a faulty replica
 * cannot shift it a little in every round.
 */
function agreedOffset(group: readonly CountedReading[], rule: AgreementRule): number | null {
  const ascending = group.map(({ offset }) => offset).sort((a, b) => a - b);
  for (const [index, lowest] of ascending.entries()) {
    const highest = ascending[index + rule.needed - 1];
    if (highest !== undefined && highest - lowest <= rule.toleranceMillis)
      return Math.min(Math.max(rule.offset, lowest), highest);
  }
  return null;
}
