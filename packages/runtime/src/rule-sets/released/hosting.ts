// The entry of this folder, which has what only rules before "0.7" need.

import { present } from "@destiny/core/kernel/invariant";
import { rulesOf } from "@destiny/core/kernel/rules";
import { rulesInForce, type ServiceLevels } from "@destiny/core/service/interface/service-rules";
import type { ServiceVersion } from "@destiny/core/service/versions/versions";
import type { HostLog } from "@destiny/system/host-log";
import { useUtc } from "../../determinism/guard/determinism-guard.ts";
import { runGuarded } from "../../determinism/guard/guarded-invocation.ts";
import { usePortablePowers } from "../../determinism/portable/portable-powers.ts";
import { inScope, setPortable } from "../../program/command-scope.ts";
import { type EpochTerms, parametersOf } from "../../program/epoch-terms.ts";
import { isInstance, type Program, STORE_PROGRAM } from "../../program/program.ts";
import { resultOrCause } from "../../realm/realm-program.ts";
import { CallUpgrade } from "../conversions/call-upgrade.ts";
import { collectionsOf, type DataCheck, type TriedChange } from "../conversions/data-check.ts";
import {
  CURRENT_HOSTING,
  flawOfAllowed,
  type Hosting,
  type ModuleSource,
  NEW_VERSION,
} from "../current/hosting.ts";
import { noteTestedCalls, noteUntracedProgram } from "./feature-tests.ts";
import { guardBy } from "./guard-rules.ts";
import { nodeEnvWarner } from "./other-node-env.ts";
import type * as InRealm from "./realm/earlier-places.ts";
import { ResourceUses } from "./resource-uses.ts";

let inRealm: typeof InRealm | undefined;

/** The folder `realm` is loaded only for a program that has such rules. Code that cannot wait imports it itself. */
export function useEarlierRealm(loaded: typeof InRealm): typeof InRealm {
  inRealm = loaded;
  return loaded;
}

const load = async () => inRealm ?? useEarlierRealm(await import("./realm/earlier-places.ts"));
const loaded = () => present(inRealm, "the realm of earlier rules");

/** How a version with rules before "0.7" is hosted. */
export const EARLIER_HOSTING: Hosting = {
  load,
  needsRealm: (version) =>
    rulesInForce(NEW_VERSION, version.rules).strictLoading && flawOfAllowed(version) === undefined,
  place: (...given) => loaded().placeEarlier(...given),
  useBuiltIns(levels, named) {
    const { portableBuiltIns, guardedCommands } = rulesInForce(levels, named);
    setPortable(portableBuiltIns);
    if (portableBuiltIns) usePortablePowers();
    if (guardedCommands) useUtc();
  },
  guardOf(levels, given, log) {
    const rules = rulesInForce(levels, given.rules);
    const options = { onOtherNodeEnv: nodeEnvWarner((message) => log("warn", message, {})), ...given };
    const scope = rules.guardedCommands ? "guarded service" : "unguarded service";
    return {
      scope,
      enter: rules.guardedCommands
        ? runGuarded
        : (invocation, call) => inScope(scope, () => call(invocation)),
      install: (hasEqualCaches) =>
        guardBy(rules, rules.noGuesses && hasEqualCaches ? { ...options, runner: undefined } : options),
    };
  },
  listenerOf(log) {
    const uses = new ResourceUses(log);
    const options = { onUse: uses.note, onCaught: uses.noteCaught };
    return { ...options, flawAt: (levels, rules) => uses.flawAt(rulesInForce(levels, rules)) };
  },
};

/** How a version with the rules "0.7" is hosted at any feature level. Level 7 shares the globals. */
export const LEVELLED_HOSTING: Hosting = {
  ...CURRENT_HOSTING,
  place(source, version, levels, wanted) {
    const placed = CURRENT_HOSTING.place(source, version, levels, wanted);
    if (typeof placed !== "object") return placed;
    if (rulesOf(levels).separateGlobals && !levels.sharedGlobals) return placed;
    return { ...placed, rules: { ...placed.rules, globalsOf: undefined, loaded: undefined } };
  },
};

/** Below feature level 4, calls and scheduled commands name no version. */
export function untaggedUpgradeOf(
  line: readonly ServiceVersion[],
  next: EpochTerms,
): CallUpgrade | undefined {
  return rulesOf(parametersOf(next)).serviceVersions ? undefined : new UntaggedUpgrade(line);
}

class UntaggedUpgrade extends CallUpgrade {
  override flaw(): string | null {
    const declaring = this.line
      .slice(1)
      .find(({ contract }) => (contract?.fromPrevious ?? contract?.unversioned) !== undefined);
    if (declaring === undefined) return null;
    return `version ${declaring.version} has fromPrevious or unversioned, which need feature level 4: upgrade with --features 4`;
  }
}

/** Whether a version that does not need the realm will be there on every machine. */
export const fitsEverywhere: typeof InRealm.fitsEverywhere = (source, version, serviceLevel) =>
  flawOfAllowed(version) === undefined && loaded().fitsEverywhere(source, version, serviceLevel);

/** Lets the modules of a version outside the realm call the newer built-ins for which they test. */
export function prepareOutside(source: ModuleSource, version: ServiceVersion, levels: ServiceLevels): void {
  if (!rulesInForce(levels, version.rules).portableBuiltIns) return;
  const modules = resultOrCause(source);
  if (typeof modules === "string") noteUntracedProgram();
  else noteTestedCalls(modules);
}

/** Whether a version stays outside the realm until `destiny upgrade --enter-realm`. */
export function isBeforeRealm(version: Program, serviceLevel?: number): boolean {
  if (version === STORE_PROGRAM || (isInstance(version) && version.state.view === undefined)) return false;
  return !rulesInForce({ ...NEW_VERSION, serviceLevel }, version.rules).serviceRealm;
}

/** Whether a raise of the feature level can give the running version other rules. */
export const changesRules = (before: ServiceLevels, next: ServiceLevels): boolean =>
  !(rulesOf(before).guardedCommands && rulesOf(next).separateSteps);

/** Whether a version starts although a stored index does not match its key function. */
export const takesStaleIndexes = (levels: ServiceLevels): boolean => !rulesOf(levels).checkedIndexes;

/** Continues the check of the data for an upgrade from `epoch`. Returns why the upgrade cannot go ahead, or null. */
export function flawOfData(
  check: DataCheck,
  change: TriedChange,
  epoch: EpochTerms,
  log: HostLog,
): string | null {
  if (!takesUnfitData(change.next)) return check.resume(change);
  // Such an upgrade must not wait, so it gets one slice of the check, and only a warning.
  const why = rulesOf(parametersOf(epoch)).serviceRealm ? check.resume(change) : null;
  check.end();
  if (why !== null) log("warn", "stored data does not fit the next version", { why });
  return null;
}

/** Whether an upgrade to the version goes ahead although stored data does not fit. */
export function takesUnfitData(version: ServiceVersion): boolean {
  const hasSchema = [...collectionsOf(version).values()].some(({ schema }) => schema !== undefined);
  return !(hasSchema || rulesInForce(NEW_VERSION, version.rules).fitData);
}

/**
 * Whether the program may be one of an earlier release: its version came into force below feature level 7, or no
 * module names the rules "0.7". Programs of 0.7.0 depend on this exact test (docs/adr/service-realm.md).
 */
export function mayBeReleased(source: ModuleSource, epoch: EpochTerms): boolean {
  const levels = parametersOf(epoch);
  if (!rulesOf(levels).separateSteps || (levels.serviceLevel ?? levels.realmLevel) !== undefined) return true;
  const modules = resultOrCause(source);
  return typeof modules === "string";
}

/** As `loadInRealm`, for a program with a version of earlier rules. */
export const loadEarlier = async (
  ...given: Parameters<typeof InRealm.newestThatFits>
): Promise<ServiceVersion | undefined> => (await load()).newestThatFits(...given);
