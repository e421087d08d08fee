// Decides whether a version of a service runs in the realm, or shares the replica's built-ins.
// No other file of this package imports `rule-sets/released`.

import type { PendingCommands } from "@destiny/core/service/interface/pending-commands";
import type { Service } from "@destiny/core/service/interface/service";
import { type ServiceLevels, serviceRulesOf } from "@destiny/core/service/interface/service-rules";
import { lineOf, type ServiceVersion } from "@destiny/core/service/versions/versions";
import type { ProgramModule } from "../loading/program-trace.ts";
import { type EpochTerms, parametersOf } from "../program/epoch-terms.ts";
import { isInstance, type Program } from "../program/program.ts";
import { hasWithheldOutput } from "../realm/machine-modules.ts";
import { CallUpgrade } from "./conversions/call-upgrade.ts";
import { type Hosting, lineInRealm, type ModuleSource, NEW_VERSION, type Placed } from "./current/hosting.ts";
import {
  EARLIER_HOSTING,
  LEVELLED_HOSTING,
  loadEarlier,
  mayBeReleased,
  prepareOutside,
  untaggedUpgradeOf,
} from "./released/hosting.ts";

// biome-ignore lint/performance/noBarrelFile: this file is the only way into `released`.
export { testedFunction, testedFunctionInScript } from "./released/feature-tests.ts";
export {
  changesRules,
  fitsEverywhere,
  flawOfData,
  isBeforeRealm,
  takesStaleIndexes,
  takesUnfitData,
} from "./released/hosting.ts";

const isCurrent = ({ rules }: Pick<Service, "rules">): boolean =>
  serviceRulesOf(undefined, rules).currentRules;

/** How a version is hosted. */
export function hostingOf(version: Pick<Service, "rules">): Hosting {
  return isCurrent(version) ? LEVELLED_HOSTING : EARLIER_HOSTING;
}

/** The upgrade of calls from the running version, with which `line` begins, to the epoch `next`. */
export function callUpgradeOf(
  line: readonly ServiceVersion[],
  next: EpochTerms,
  scheduled?: PendingCommands,
): CallUpgrade {
  return untaggedUpgradeOf(line, next) ?? new CallUpgrade(line, scheduled);
}

/**
 * The newest version of a program, for a process that does not import the program. Undefined if a version runs
 * outside the realm, or will do so after an upgrade.
 */
export async function loadInRealm(
  source: ModuleSource,
  epoch: EpochTerms,
): Promise<ServiceVersion | undefined> {
  const fits = (version: ServiceVersion, levels: ServiceLevels): boolean =>
    typeof hostingOf(version).place(source, version, levels) === "object";
  // Only an evaluation tells a program's rules. Each version then runs in the realm of its own rules.
  const line = mayBeReleased(source, epoch) ? undefined : lineInRealm(source);
  if (!line?.every(isCurrent)) return loadEarlier(source, epoch, fits);
  return line.every((version) => fits(version, NEW_VERSION)) ? line.at(-1) : undefined;
}

/**
 * Whether a replica must also import a program that {@link loadInRealm} has loaded. Only the import prints, and the
 * checks before an upgrade must not run in the realm of the running version.
 */
export function needsImport(newest: ServiceVersion): boolean {
  return !isCurrent(newest) || (newest.previous ?? newest.inPlace) !== undefined || hasWithheldOutput();
}

/** The modules that such a replica must import to run `epoch` and later ones; undefined if it needs all. */
export function modulesToImport(
  source: ModuleSource,
  newest: ServiceVersion,
  epoch: EpochTerms,
): readonly ProgramModule[] | undefined {
  const inForce = lineOf(newest).find(({ version }) => version === epoch.service?.version);
  if (!(inForce?.previous && isCurrent(inForce))) return undefined;
  const placed = LEVELLED_HOSTING.place(source, inForce, parametersOf(epoch));
  return typeof placed === "object" ? placed.program.modulesFor(placed.rules.loaded) : undefined;
}

/** What a {@link ModuleSource} throws if a file may no longer be the one that the process has loaded. */
export class ChangedFileError extends Error {
  constructor(path: string) {
    super(`${path} has changed since the process started`);
  }
}

const sources = new WeakMap<ServiceVersion, ModuleSource>();

/** Notes from which modules this process has loaded a program, and loads the code that hosts its versions. */
export async function noteModules(program: Program, source: ModuleSource): Promise<void> {
  for (const version of isInstance(program) ? [] : lineOf(program)) {
    sources.set(version, source);
    await hostingOf(version).load();
  }
}

/** A version of a noted program, for which the realm evaluates only these modules. */
export function withModules(version: ServiceVersion, modules: readonly ProgramModule[]): ServiceVersion {
  const alone = { ...version, previous: undefined };
  sources.set(alone, () => modules);
  return alone;
}

/** The modules from which this process has loaded a version; undefined if no file has given it. */
export function sourceOf(version: ServiceVersion): ModuleSource | undefined {
  return sources.get(version);
}

/** To be called before a version that the process has loaded runs outside the realm. */
export function placeOutside(version: Program, levels: ServiceLevels): void {
  if (isInstance(version)) return;
  const source = sources.get(version);
  if (source !== undefined && !isCurrent(version)) prepareOutside(source, version, levels);
}

/** As `Hosting.place`, for a version that the process has loaded. Undefined also if no file has given the version. */
export function placeOf(version: ServiceVersion, levels: ServiceLevels): Placed | string | undefined {
  const source = sources.get(version);
  return source && hostingOf(version).place(source, version, levels);
}
