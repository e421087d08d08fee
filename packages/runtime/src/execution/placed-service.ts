import { setFlagsFromString } from "node:v8";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { present } from "@destiny/core/kernel/invariant";
import { KeyValue } from "@destiny/core/key-value/key-value";
import type { Service } from "@destiny/core/service/interface/service";
import type { Converters } from "@destiny/core/service/versions/convertible";
import type { ServiceVersion } from "@destiny/core/service/versions/versions";
import type { HostLog } from "@destiny/system/host-log";
import { languageOptions } from "../determinism/portable/language-options.ts";
import { ChangedFileError, sourceOf } from "../placement/module-sources.ts";
import { needsRealm, placeOf, type RealmParameters } from "../placement/placement.ts";
import type { EpochTerms } from "../program/epoch-terms.ts";
import { isInstance, newestOf, type Program, STORE_PROGRAM } from "../program/program.ts";
import { withEarlier } from "../realm/realm-program.ts";
import { RealmService } from "../realm/realm-service.ts";
import { shareBuiltIns, shareMethods, useCommonSettings } from "./guard-process.ts";
import { requireStack } from "./stack-check.ts";

const GIVEN_INSTANCE = "the program gives an instance: pass the definition itself, without create()";

/** The service of a version for an epoch: in the realm if it can run there, and otherwise in the process. Throws its {@link flawOfPlace}. `prepareStack` runs before a service is made in the realm. */
export function createPlaced(
  version: Program,
  epoch: EpochTerms,
  log: HostLog,
  prepareStack: (log: HostLog) => void = requireStack,
): Service {
  if (isStore(version)) return newestOf(version);
  checkLanguage();
  // After a few large commands, V8 may allocate the values of all later commands in its old generation.
  setFlagsFromString("--no-allocation-site-pretenuring");
  useCommonSettings();
  const flaw = isInstance(version) ? null : flawOfPlace(version, epoch.parameters);
  if (flaw !== null) throw new ConfigurationError(flaw);
  const placed = isInstance(version)
    ? version.state.view && GIVEN_INSTANCE
    : placeOf(version, epoch.parameters);
  if (typeof placed === "object") {
    shareMethods();
    prepareStack(log);
    return new RealmService(placed);
  }
  if (placed !== undefined) warnOfPlace(placed, epoch, log);
  shareBuiltIns();
  return newestOf(version);
}

const isStore = (version: Program): boolean => version === STORE_PROGRAM || version instanceof KeyValue;

/** Throws a `ConfigurationError` if this process has an option of Node with which it cannot run a user's service. */
export function checkLanguage(): void {
  if (languageOptions().length === 0) return;
  throw new ConfigurationError(
    `with Node's ${languageOptions().join(" and ")}, the service could compute other results than at other replicas: ` +
      "remove that from NODE_OPTIONS or the command line, and start the process again",
  );
}

function warnOfPlace(why: string, { parameters }: EpochTerms, log: HostLog): void {
  const risk = parameters.uncountedCollections
    ? "a result that depends on a module's variable can make replicas disagree"
    : "a module's variable can make replicas disagree: to allow caches of collections, run destiny upgrade --uncounted-collections";
  log("warn", `the service runs outside its realm, so ${risk}`, { why });
}

/** Why a version that needs the realm cannot run there; null if it can, or need not. */
export function flawOfPlace(
  version: ServiceVersion | undefined,
  parameters?: RealmParameters,
): string | null {
  if (version === undefined || !needsRealm(version)) return null;
  const why = placeOf(version, parameters);
  if (typeof why !== "string") return null;
  if (typeof placeOf(version) === "object")
    return `the program needs built-ins that a version gets from feature level 10 on (${why}): raise the level with destiny upgrade first`;
  const advice = hasChangedFile(version)
    ? "start the process again when nothing changes the program's files, or their owners, modes or links"
    : "remove that from the service's modules, or name what they use of the machine in allow";
  return `the program cannot run as a service, because ${why}: ${advice}`;
}

/** The most work of one call of a version; null if nothing limits that. */
export function workLimitOf(version: ServiceVersion): number | null {
  return needsRealm(version) ? (version.callLimits?.workMax ?? null) : null;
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
  const placed = passed.slice(1).map((version) => placeOf(version, next.parameters));
  if (!placed.every((each) => typeof each === "object")) {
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
