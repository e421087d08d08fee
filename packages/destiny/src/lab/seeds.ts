import type { Seeds } from "@destiny/check/campaign/campaign";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { checkOptionNames, type OptionNames } from "@destiny/core/kernel/options";
import type { ClusterChoice } from "./subject.ts";

/** Which random simulations to run. */
export interface CheckOptions extends ClusterChoice {
  /** Both ends are included; 1 to 20 if absent. */
  readonly seeds?: Seeds;
}

const CHECK_NAMES: OptionNames<CheckOptions> = { compose: true, replicas: true, seeds: true };
const SEEDS_NAMES: OptionNames<Seeds> = { first: true, last: true };

/** The seeds that the options select. Throws for an unknown option, and for seeds that are no range. */
export function seedsOf(options: CheckOptions): Seeds {
  checkOptionNames(options, CHECK_NAMES);
  const { seeds = { first: 1, last: 20 } } = options;
  const { first, last } = seeds;
  if (!(Number.isInteger(first) && Number.isInteger(last) && 0 <= first && first <= last))
    throw new ConfigurationError("seeds must be a range of whole numbers, such as { first: 1, last: 20 }");
  checkOptionNames(seeds, SEEDS_NAMES);
  return seeds;
}
