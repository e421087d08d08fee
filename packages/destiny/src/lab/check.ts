import { playSeeds, type Seeds } from "@destiny/check/campaign/campaign";
import { describeFinding, replay } from "@destiny/check/campaign/replay";
import { checkOptionNames } from "@destiny/client/calls/check-options";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { ProtocolDefinition } from "@destiny/core/own/definition";
import { type ClusterChoice, subjectOf } from "./subject.ts";

/** Which random simulations to run. */
export interface CheckOptions extends ClusterChoice {
  /** Both ends are included; 1 to 20 if absent. */
  readonly seeds?: Seeds;
}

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

/** Runs random simulations with faults and Byzantine replicas under every oracle, as `destiny check` does, in this process. */
export function check(chosen: ProtocolDefinition | string, options: CheckOptions = {}): Checked {
  checkOptionNames(options, { compose: true, replicas: true, seeds: true });
  const { seeds = { first: 1, last: 20 } } = options;
  if (
    !(
      Number.isInteger(seeds.first) &&
      Number.isInteger(seeds.last) &&
      0 <= seeds.first &&
      seeds.first <= seeds.last
    )
  )
    throw new ConfigurationError("seeds must be a range of whole numbers, such as { first: 1, last: 20 }");
  const subject = subjectOf(chosen, options);
  const { failures, tally } = playSeeds(subject, seeds);
  const violations = failures.flatMap(({ seed, finding }) =>
    finding === null ? [] : [{ seed, oracle: finding.oracle, message: finding.message }],
  );
  const [first] = violations;
  const shrunk = first === undefined ? null : describeFinding(replay(subject, first.seed));
  return { violations, shrunk, counts: tally.counts };
}
