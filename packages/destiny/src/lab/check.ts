import { playSeeds } from "@destiny/check/campaign/campaign";
import { describeFinding, replay } from "@destiny/check/campaign/replay";
import type { ProtocolDefinition } from "@destiny/core/own/definition";
import { type CheckOptions, seedsOf } from "./seeds.ts";
import { subjectOf } from "./subject.ts";

export type { CheckOptions };

/** What the random simulations showed. */
export interface Checked {
  readonly violations: readonly {
    readonly seed: number;
    readonly oracle: string;
    readonly message: string;
  }[];
  /** The first violation in words, shrunk to the faults that it needs; null if there is none. */
  readonly shrunk: string | null;
  /** What happened in all simulations together, such as `view changes` and `executed requests`. */
  readonly counts: Readonly<Record<string, number>>;
}

/**
 * Runs random simulations with faults and Byzantine replicas under every oracle, as `destiny check` does, in
 * this process.
 */
export function check(chosen: ProtocolDefinition | string, options: CheckOptions = {}): Checked {
  const seeds = seedsOf(options);
  const subject = subjectOf(chosen, options);
  const { failures, tally } = playSeeds(subject, seeds);
  const violations = failures.flatMap(({ seed, finding }) =>
    finding === null ? [] : [{ seed, oracle: finding.oracle, message: finding.message }],
  );
  const [first] = violations;
  const shrunk = first === undefined ? null : describeFinding(replay(subject, first.seed));
  return { violations, shrunk, counts: tally.counts };
}
