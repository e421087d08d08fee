// Decides whether a version of a service runs in the realm, or shares the replica's built-ins.

import { NEWEST_FEATURE_LEVEL, rulesOf } from "@destiny/core/kernel/rules";
import { rulesInForce, type ServiceLevels } from "@destiny/core/service/interface/service-rules";
import { lineOf, type ServiceVersion } from "@destiny/core/service/versions/versions";
import { isInstance, isSameService, type Program } from "../../configuration/program.ts";
import { type Genesis, parametersOf } from "../../genesis/genesis.ts";
import type { ProgramModule } from "../loading/program-trace.ts";
import { flawOfEncoding } from "../loading/source-encoding.ts";
import { describeError } from "../output/error-description.ts";
import { LENIENT, type LoadingRules, RealmProgram, type RealmVersion } from "./realm-program.ts";
import { placeEarlier } from "./released/earlier-version.ts";

/** Gives the same list at each call. Throws if the modules are not known. */
export interface ModuleSource {
  (): readonly ProgramModule[];
  /** Whether the next call would run the program in another process. */
  readonly needsRun?: () => boolean;
}

/** What a {@link ModuleSource} throws if a file may no longer be the one that the process has loaded. */
export class ChangedFileError extends Error {
  constructor(path: string) {
    super(`${path} has changed since the process started`);
  }
}

interface Compiled {
  readonly program: RealmProgram;
  readonly line: readonly ServiceVersion[];
  /** Why a strict evaluation has failed, or null; by its realm, and by whether it was allowed the environment. */
  readonly refusals: Map<string, string | null>;
}

/** The levels of a version that comes into force at the newest feature level. */
const NEW_VERSION: ServiceLevels = { featureLevel: NEWEST_FEATURE_LEVEL };
/** The levels under which a version of any rules runs in the realm if its program can. */
export const ENTERED: ServiceLevels = { ...NEW_VERSION, realmLevel: NEWEST_FEATURE_LEVEL };

const sources = new WeakMap<ServiceVersion, ModuleSource>();
const compiled = new WeakMap<ModuleSource, Compiled | string>();

/** Notes from which modules this process has loaded a program. */
export function noteModules(program: Program, source: ModuleSource): void {
  for (const version of isInstance(program) ? [] : lineOf(program)) sources.set(version, source);
}

/** The modules from which this process has loaded a version; undefined if no file has given it. */
export function sourceOf(version: ServiceVersion): ModuleSource | undefined {
  return sources.get(version);
}

/**
 * The counterpart in the realm of a version that the process has loaded, or why there is none. Undefined below
 * feature level 6, and for a version that no file has given.
 */
export function placeOf(version: ServiceVersion, levels: ServiceLevels): RealmVersion | string | undefined {
  const source = sources.get(version);
  return source && rulesOf(levels).serviceRealm ? place(source, version, levels) : undefined;
}

/**
 * The newest version of a program, for a process that does not import the program. Undefined if a version runs
 * outside the realm, or will do so after an upgrade.
 */
export function loadInRealm(source: ModuleSource, epoch: Genesis): ServiceVersion | undefined {
  const levels = parametersOf(epoch);
  const found = rulesOf(levels).serviceRealm ? compile(source) : "";
  if (typeof found === "string") return undefined;
  const named = found.line.findIndex((each) => isSameService(epoch.service ?? null, each));
  const running = Math.max(0, named);
  const fitsAt = (at: ServiceLevels) => (version: ServiceVersion) =>
    typeof place(source, version, at) !== "string";
  const fits =
    found.line.every(fitsAt({ ...levels, realmLevel: levels.featureLevel })) &&
    found.line.slice(running).every((version, at) => fitsAt(at === 0 ? levels : NEW_VERSION)(version));
  return fits ? found.line.at(-1) : undefined;
}

/** As {@link placeOf} for a test that wants the realm. The modules define the version, and need not export it. */
export function placeTested(source: ModuleSource, version: ServiceVersion): RealmVersion | string {
  compile(source, version);
  return place(source, version, ENTERED);
}

/** Whether a version's rules forbid it to run outside the realm. */
export function needsRealm(version: ServiceVersion): boolean {
  return rulesInForce(NEW_VERSION, version.rules).strictLoading && lastingResourceOf(version) === undefined;
}

/** Each evaluation would leave its files, processes or sockets open. */
function lastingResourceOf({ allow }: ServiceVersion): string | undefined {
  return allow?.find((resource) => resource !== "environment");
}

function place(source: ModuleSource, version: ServiceVersion, levels: ServiceLevels): RealmVersion | string {
  const allowed = lastingResourceOf(version);
  if (allowed !== undefined) return `its definition allows ${allowed}`;
  const inForce = rulesInForce(levels, version.rules);
  const { serviceRealm, set, markedMembers, listedGlobals, checkedEncoding, countedCalls } = inForce;
  if (!serviceRealm) return `it has the rules "${set}", and destiny upgrade --enter-realm has not moved it`;
  const found = compile(source);
  if (typeof found === "string") return found;
  const place = found.line.findIndex((each) => isSameService(each, version));
  if (place < 0) return "it defines other versions each time that it loads";
  const program = listedGlobals ? found.program.listed : found.program;
  if (!inForce.strictLoading) return placeEarlier({ program, place }, inForce);
  const flaw = checkedEncoding ? flawOfEncoding(program.modules) : undefined;
  if (flaw !== undefined) return flaw;
  const rules = { isStrict: true, allowsEnvironment: version.allow?.includes("environment") === true };
  const refusal = strictRefusal(found, program, rules);
  return refusal ?? { program, place, rules: { ...rules, markedMembers, isCounted: countedCalls } };
}

function strictRefusal({ refusals }: Compiled, program: RealmProgram, rules: LoadingRules): string | null {
  const key = `${program.realm.isListed} ${rules.allowsEnvironment}`;
  if (!refusals.has(key)) {
    try {
      program.evaluate(rules);
      refusals.set(key, null);
    } catch (error) {
      refusals.set(key, causeOf(error));
    }
  }
  return refusals.get(key) ?? null;
}

function causeOf(error: unknown): string {
  return describeError(error)
    .replace(/^\w*Error: /, "")
    .split(/\s*\n\s*/, 2)
    .join(" ");
}

function compile(source: ModuleSource, wanted?: ServiceVersion): Compiled | string {
  let found = compiled.get(source);
  if (found !== undefined) return found;
  try {
    const program = new RealmProgram(source(), wanted);
    found = { program, line: program.evaluate(LENIENT).line, refusals: new Map() };
  } catch (error) {
    found = causeOf(error);
  }
  compiled.set(source, found);
  return found;
}
