// A definition needs no `rules`. Those of stored programs may name some, and their versions remain as predecessors.

import { ConfigurationError } from "../../kernel/configuration-error.ts";

const NAMES = ["0.4", "0.5", "0.6", "0.7"] as const;

/** What a definition can give as `rules`. `"0.7"` means the same as nothing. */
export type RulesName = (typeof NAMES)[number];

interface Naming {
  readonly rules?: RulesName | undefined;
}

/** Throws a TypeError for an unknown name. */
export function checkRulesName({ rules }: Naming): void {
  if (rules === undefined || NAMES.includes(rules)) return;
  throw new TypeError(
    `defineService: there are no rules ${JSON.stringify(rules)}: delete rules from the definition`,
  );
}

/** Whether a version names rules that no longer run. It can still be the predecessor of another version. */
export function namesEarlierRules({ rules = "0.7" }: Naming): boolean {
  return rules !== "0.7";
}

/** Throws a `ConfigurationError` for a version that can only be a predecessor. */
export function refuseEarlierRules(
  defined: Naming & { readonly name: string; readonly version: string },
): void {
  if (!namesEarlierRules(defined)) return;
  const { name, version, rules } = defined;
  throw new ConfigurationError(
    `version ${version} of ${name} names the rules "${rules}", which Destiny no longer runs. If a cluster runs this ` +
      "version, run destiny migrate --check on its folder. Otherwise delete rules from the definition",
  );
}
