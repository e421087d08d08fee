// How a service's functions behave. These rules belong to a version of the service, so raising the cluster's
// feature level changes none of its results.

import { type Rules, rulesOf } from "../../kernel/rules.ts";
import type { RulesName } from "./rules-name.ts";

/**
 * All sets of rules, the oldest first. `"unnamed"` is for a version that names none and comes into force at
 * feature level 6 or higher: such a version may have been written for any release up to 0.5.0.
 */
const RULE_SETS = ["0.1", "0.2", "0.3", "0.4", "0.5", "unnamed", "0.6", "0.7"] as const;

/** A set of rules under which a version can run. */
export type RuleSet = (typeof RULE_SETS)[number];

/** For each rule, the first set that has the rule. */
const FIRST_SET = {
  /** A page takes a cursor that `from` or `to` has passed, as it does without `boundCursors`. */
  movingBounds: "unnamed",
  /** An object of a plain state inherits a member only for code that spells the member's name. */
  spelledMembers: "unnamed",
  /** The user is told if the program's own files find another `NODE_ENV` than the machine's. */
  reportedNodeEnv: "unnamed",
  /** `NODE_ENV` throws in the program's own files, like every other variable. */
  guardedNodeEnv: "0.6",
  /** Nothing is guessed about the service's code: a call has one run, and no test for a field hides a member. */
  noGuesses: "0.6",
  /** The service must run in the realm, and its modules may not use the machine while they load. */
  strictLoading: "0.6",
  /** The values that a command has read from collections or has stored are frozen when the command ends. */
  frozenValues: "0.6",
  /** An upgrade to the version waits until all entries, indexes and scheduled commands fit. */
  fitData: "0.6",
  /** The version runs with the code outside the folders `released`: `Behaviour`, and the node's `CURRENT_HOSTING`. */
  currentRules: "0.7",
} as const;

/** The rules of feature levels that change what a service's functions return. A version keeps those of its set. */
const KEPT_RULES = [
  "portableBuiltIns",
  "checkedOptions",
  "undefinedMembers",
  "cancellation",
  "boundCursors",
  "guardedResources",
  "caughtViolations",
  "ordinaryObjects",
] as const;

/** The rules that a version of an earlier set gets when it enters the realm. At level 6, every version has them. */
const REALM_RULES = ["serviceRealm", "listableValues"] as const;

type KeptRule = (typeof KEPT_RULES | typeof REALM_RULES)[number];

/**
 * The rules that a running version gets with a raise. Each must leave the results of its calls as they are, or belong
 * to level 3, which every later epoch has. The exception is `comparedLabels`, which protects the readers of every version.
 * A rule that is neither kept nor listed here is no part of {@link ServiceRules}.
 */
type OfferedRule =
  | "plainReferences"
  | "guardedCommands"
  | "applications"
  | "serviceVersions"
  | "largeCollections"
  | "checkedIndexes"
  | "clientNames"
  | "eventReaders"
  | "eventRoles"
  | "countedCalls"
  | "comparedLabels"
  | "preparedVersions"
  | "takenReferences"
  | "searchedNodes";

/** The parameters of an epoch on which the rules of its service depend. */
export interface ServiceLevels {
  readonly featureLevel?: number | undefined;
  readonly serviceLevel?: number | undefined;
  readonly realmLevel?: number | undefined;
  readonly sharedGlobals?: boolean | undefined;
  readonly limitsLevel?: number | undefined;
}

/** The levels that belong to a version, as `setFeatureLevel` takes them. */
export type KeptLevels = [serviceLevel?: number | undefined, realmLevel?: number | undefined];

/** The rules of a version, with what the cluster's feature level offers. */
export type ServiceRules = Pick<Rules, "level" | KeptRule | OfferedRule> & { readonly set: RuleSet } & {
  readonly [Name in keyof typeof FIRST_SET]: boolean;
};

/** The rules of a version in a cluster of this feature level. */
export function serviceRulesOf(featureLevel = 1, set: RuleSet = "0.7", realmLevel?: number): ServiceRules {
  const place = RULE_SETS.indexOf(set);
  const own = Object.entries(FIRST_SET).map(([name, first]) => [name, place >= RULE_SETS.indexOf(first)]);
  const released = rulesOf({ featureLevel: place + 1 });
  const keepsPlace = rulesOf({ featureLevel }).separateSteps && realmLevel === undefined;
  const kept = [...KEPT_RULES, ...(keepsPlace ? REALM_RULES : [])].map((name) => [name, released[name]]);
  return Object.freeze({ ...rulesOf({ featureLevel }), set, ...Object.fromEntries([...own, ...kept]) });
}

/** The rules of an epoch's version, which may name its own. */
export function rulesInForce({ featureLevel, realmLevel }: ServiceLevels, named?: RulesName): ServiceRules {
  return serviceRulesOf(featureLevel, named, realmLevel);
}

/** Whether the indexes of a version, by default one with the newest rules, are built before it comes into force. */
export function isPreparedAt(
  featureLevel: number,
  { rules }: { readonly rules?: RulesName | undefined } = { rules: "0.7" },
): boolean {
  const { preparedVersions, currentRules } = serviceRulesOf(featureLevel, rules);
  return preparedVersions && currentRules;
}
