import { setFlagsFromString } from "node:v8";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { present } from "@destiny/core/kernel/invariant";
import { rulesOf } from "@destiny/core/kernel/rules";
import { KeyValue } from "@destiny/core/key-value/key-value";
import type { Service } from "@destiny/core/service/interface/service";
import type { ServiceLevels } from "@destiny/core/service/interface/service-rules";
import type { Converters } from "@destiny/core/service/versions/convertible";
import type { ServiceVersion } from "@destiny/core/service/versions/versions";
import type { HostLog } from "@destiny/system/host-log";
import { HAS_FROZEN_INTRINSICS, languageOptions } from "../determinism/portable/language-options.ts";
import { flawOfEncoding } from "../loading/source-encoding.ts";
import { type EpochTerms, parametersOf } from "../program/epoch-terms.ts";
import { isInstance, newestOf, type Program, STORE_PROGRAM } from "../program/program.ts";
import { withEarlier } from "../realm/realm-program.ts";
import { NEW_VERSION } from "../rule-sets/current/hosting.ts";
import { ChangedFileError, hostingOf, placeOf, placeOutside, sourceOf } from "../rule-sets/placement.ts";
import { shareBuiltIns, shareMethods, useFeatureLevel } from "./guard-process.ts";
import { requireStack } from "./stack-check.ts";

const GIVEN_INSTANCE = "the program gives an instance: pass the definition itself, without create()";

/** The service of a version for an epoch: in the realm if it can run there, and otherwise in the process. Throws its {@link flawOfPlace}. `prepareStack` runs before a counted service is made. */
export function createPlaced(
  version: Program,
  epoch: EpochTerms,
  log: HostLog,
  prepareStack: (log: HostLog) => void = requireStack,
): Service {
  if (isStore(version)) return newestOf(version);
  checkLanguage(epoch);
  if (languageOptions().length > 0) log("warn", describeOptions(), {});
  // After a few large commands, V8 may allocate the values of all later commands in its old generation.
  setFlagsFromString("--no-allocation-site-pretenuring");
  useFeatureLevel(parametersOf(epoch), version.rules);
  const flaw = isInstance(version) ? null : flawOfPlace(version, epoch);
  if (flaw !== null) throw new ConfigurationError(flaw);
  const placed = isInstance(version)
    ? version.state.view && GIVEN_INSTANCE
    : placeOf(version, parametersOf(epoch));
  if (typeof placed === "object") {
    shareMethods(placed);
    if (placed.rules.isCounted === true) prepareStack(log);
    const why = flawOfEncoding(placed.program.modules);
    if (why !== undefined) log("warn", "a text of the service is misread", { why });
    return new placed.Service(placed);
  }
  if (placed !== undefined) warnOfPlace(placed, epoch, log);
  placeOutside(version, parametersOf(epoch));
  shareBuiltIns();
  return newestOf(version);
}

const isStore = (version?: Program): boolean => version === STORE_PROGRAM || version instanceof KeyValue;

/**
 * Why this process cannot run a user's service at these levels; null if it can. Below level 8 most options are
 * allowed, because a replica must replay its log with the options with which it has executed the log.
 */
export function flawOfLanguage(levels: ServiceLevels, version?: Program): string | null {
  if (isStore(version) || !(rulesOf(levels).standardLanguage || HAS_FROZEN_INTRINSICS)) return null;
  return languageOptions().length > 0 ? describeOptions() : null;
}

/** Throws the {@link flawOfLanguage} of an epoch. */
export function checkLanguage(epoch: EpochTerms): void {
  const flaw = flawOfLanguage(parametersOf(epoch));
  if (flaw !== null) throw new ConfigurationError(flaw);
}

function describeOptions(): string {
  return (
    `with Node's ${languageOptions().join(" and ")}, the service could compute other results than at other replicas: ` +
    "remove that from NODE_OPTIONS or the command line, and start the process again"
  );
}

function warnOfPlace(why: string, epoch: EpochTerms, log: HostLog): void {
  const parameters = parametersOf(epoch);
  if (!rulesOf(parameters).serviceRealm) return;
  const risk = parameters.uncountedCollections
    ? "a result that depends on a module's variable can make replicas disagree"
    : "a module's variable can make replicas disagree: to allow caches of collections, run destiny upgrade --uncounted-collections";
  log("warn", `the service runs outside its realm, so ${risk}`, { why });
}

/** Why a version whose rules need the realm cannot run there, in an epoch or a new cluster; null if it can, or need not. */
export function flawOfPlace(version: ServiceVersion | undefined, epoch?: EpochTerms): string | null {
  if (version === undefined || !hostingOf(version).needsRealm(version)) return null;
  const why = placeOf(version, epoch ? parametersOf(epoch) : NEW_VERSION);
  if (typeof why !== "string") return null;
  const advice = hasChangedFile(version)
    ? "start the process again when nothing changes the program's files, or their owners, modes or links"
    : "remove that from the service's modules, or name what they use of the machine in allow";
  return `the program cannot run under the rules "${version.rules}", because ${why}: ${advice}`;
}

/** The most work of one call of a version; null if nothing limits that. */
export function workLimitOf(version: ServiceVersion): number | null {
  const { callLimits } = version;
  return callLimits?.isCatchable === false && hostingOf(version).needsRealm(version)
    ? callLimits.workMax
    : null;
}

function hasChangedFile(version: ServiceVersion): boolean {
  try {
    sourceOf(version)?.();
    return false;
  } catch (error) {
    return error instanceof ChangedFileError;
  }
}

/** The versions that an upgrade passes, from a new evaluation if all later ones run in the realm. */
export function evaluatedAnew(
  passed: readonly ServiceVersion[],
  next: EpochTerms,
): { readonly line: readonly ServiceVersion[]; readonly converters?: Converters } {
  const placed = passed.slice(1).map((version) => placeOf(version, parametersOf(next)));
  if (!placed.every((each) => typeof each === "object")) {
    for (const version of passed) placeOutside(version, parametersOf(next));
    shareBuiltIns();
    return { line: passed };
  }
  const { program, place, rules } = present(placed.at(-1), "a later version");
  const { line, enter } = program.evaluate(withEarlier(rules, placed.length));
  return {
    line: line.slice(place - placed.length, place + 1),
    converters: { ...program.realm.inside, enter, leave: () => program.realm.endCall() },
  };
}
