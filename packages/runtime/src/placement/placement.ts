// Decides whether a version of a service runs in the realm, or shares the replica's built-ins.

import { rulesOf } from "@destiny/core/kernel/rules";
import { type Parameters, versionLevelOf } from "@destiny/core/parameters";
import type { ServiceId } from "@destiny/core/service/interface/service";
import { lineOf, type ServiceVersion } from "@destiny/core/service/versions/versions";
import { useEnvironment } from "../loading/first-environment.ts";
import { flawOfEncoding } from "../loading/source-encoding.ts";
import type { EpochTerms } from "../program/epoch-terms.ts";
import { isSameService } from "../program/program.ts";
import type { ProgramModule } from "../program/version-file/program-module.ts";
import { programsIn } from "../program/version-file/succession.ts";
import { hasWithheldOutput } from "../realm/machine-modules.ts";
import { type LoadingRules, RealmProgram, type RealmVersion, resultOrCause } from "../realm/realm-program.ts";
import { type ModuleSource, sourceOf } from "./module-sources.ts";

/** The parameters of an epoch that change how its version runs in the realm. Without them, it has the newest rules. */
export type RealmParameters = Pick<
  Parameters,
  "sharedGlobals" | "limitsLevel" | "featureLevel" | "versionLevel"
>;

/** Why `allow` keeps a version outside the realm: each evaluation would leave its files, processes or sockets open. */
function flawOfAllowed({ allow }: ServiceVersion): string | undefined {
  const lasting = allow?.find((resource) => resource !== "environment");
  return lasting && `its definition allows ${lasting}`;
}

/** Whether a version must not run outside the realm. */
export function needsRealm(version: ServiceVersion): boolean {
  return flawOfAllowed(version) === undefined;
}

const node20Programs = new WeakMap<ModuleSource, RealmProgram | string>();
const node26Programs = new WeakMap<ModuleSource, RealmProgram | string>();

/** Compiles each program once for each language, or says why that has failed. */
function compile(
  source: ModuleSource,
  parameters?: RealmParameters,
  wanted?: ServiceId,
): RealmProgram | string {
  const hasNode26 =
    parameters === undefined || rulesOf({ featureLevel: versionLevelOf(parameters) }).node26Language;
  const programs = hasNode26 ? node26Programs : node20Programs;
  const program = programs.get(source) ?? resultOrCause(() => new RealmProgram(source(), wanted, hasNode26));
  programs.set(source, program);
  return program;
}

/** Rules that load only the newest version, unless it needs globals of earlier ones, as it may with `sharedGlobals`. */
function newestRulesOf(program: RealmProgram, allowsEnvironment: boolean): LoadingRules {
  const newest = { allowsEnvironment, loaded: 1 };
  return typeof program.lineUnder(newest) === "string" ? { allowsEnvironment } : newest;
}

/** The version in the realm, or why it cannot run there. A test's modules need not export the `wanted` version. */
export function placeInRealm(
  source: ModuleSource,
  version: ServiceVersion,
  parameters?: RealmParameters,
  wanted?: ServiceId,
): RealmVersion | string {
  const program = flawOfAllowed(version) ?? compile(source, parameters, wanted);
  if (typeof program === "string") return program;
  const allowsEnvironment = version.allow?.includes("environment") === true;
  const line =
    flawOfEncoding(program.modules) ?? program.lineUnder(newestRulesOf(program, allowsEnvironment));
  if (typeof line === "string") return line;
  const place = line.findIndex((each) => isSameService(each, version));
  if (place < 0) return "it defines other versions each time that it loads";

  const { sharedGlobals, limitsLevel } = parameters ?? {};
  const separation = sharedGlobals ? {} : { globalsOf: place, loaded: line.length - place };
  return { program, place, rules: { allowsEnvironment, isCounted: true, limitsLevel, ...separation } };
}

/** As {@link placeInRealm}, for a version that the process has loaded. Undefined if no file has given the version. */
export function placeOf(
  version: ServiceVersion,
  parameters?: RealmParameters,
): RealmVersion | string | undefined {
  const source = sourceOf(version);
  return source && placeInRealm(source, version, parameters);
}

/** The versions of a program whose definition is not known yet; undefined if it cannot load in the realm. */
export function lineInRealm(
  source: ModuleSource,
  parameters?: RealmParameters,
): readonly ServiceVersion[] | undefined {
  const program = compile(source, parameters);
  if (typeof program === "string") return undefined;
  const environment = { ...process.env };
  for (const allowsEnvironment of [false, true]) {
    const line = program.lineUnder(newestRulesOf(program, allowsEnvironment));
    useEnvironment(environment);
    if (typeof line !== "string") return line;
  }
  return undefined;
}

/**
 * The newest version of a program, for a process that does not import the program. Undefined if a version runs
 * outside the realm, or will do so after an upgrade.
 */
export function loadInRealm(source: ModuleSource, { parameters }: EpochTerms): ServiceVersion | undefined {
  const line = lineInRealm(source, parameters);
  const fits = (version: ServiceVersion) => typeof placeInRealm(source, version, parameters) === "object";
  return line?.every(fits) ? line.at(-1) : undefined;
}

/**
 * Whether a replica must also import a program that {@link loadInRealm} has loaded. Only the import prints, and the
 * checks before an upgrade must not run in the realm of the running version.
 */
export function needsImport(newest: ServiceVersion): boolean {
  return (newest.previous ?? newest.inPlace) !== undefined || hasWithheldOutput();
}

/** The modules that such a replica must import to run `epoch` and later ones; undefined if it needs all. */
export function modulesToImport(
  source: ModuleSource,
  newest: ServiceVersion,
  epoch: EpochTerms,
): readonly ProgramModule[] | undefined {
  const inForce = lineOf(newest).find(({ version }) => version === epoch.service?.version);
  if (!inForce?.previous) return undefined;
  const placed = placeInRealm(source, inForce, epoch.parameters);
  return typeof placed === "object" ? placed.program.modulesFor(placed.rules.loaded) : undefined;
}

/** The modules that a program's newest version and the one before it need; undefined if all are needed. */
export function modulesOfLastTwo(source: ModuleSource): readonly ProgramModule[] | undefined {
  const modules = resultOrCause(source);
  if (typeof modules === "string" || programsIn(modules).length <= 2 || modules[0]?.sharesGlobals)
    return undefined;
  const program = compile(source);
  return typeof program === "string" ? undefined : program.modulesFor(2);
}
