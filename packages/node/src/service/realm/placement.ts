// Decides whether a version of a service runs in the realm, or shares the replica's built-ins as in the released versions.

import { NEWEST_FEATURE_LEVEL, rulesOf } from "@destiny/core/kernel/rules";
import { rulesInForce, type ServiceLevels, type ServiceRules } from "@destiny/core/service/service-rules";
import { lineOf, type ServiceVersion } from "@destiny/core/service/versions/versions";
import { isInstance, isSameService, type Program } from "../../configuration/program.ts";
import { type Genesis, parametersOf } from "../../genesis/genesis.ts";
import type { ProgramModule } from "../loading/program-trace.ts";
import { describeError } from "../output/error-description.ts";
import { hasOptionalEffects } from "./optional-effects.ts";
import { LENIENT, type LoadingRules, RealmProgram } from "./realm-program.ts";
import type { RealmVersion } from "./realm-service.ts";

/** Gives the same list at each call. Throws if the modules are not known. */
export interface ModuleSource {
  (): readonly ProgramModule[];
  /** Whether the next call would run the program in another process. */
  readonly needsRun?: () => boolean;
}

interface Compiled {
  readonly program: RealmProgram;
  readonly line: readonly ServiceVersion[];
  readonly hasOptionalEffects: boolean;
  /** Why a strict evaluation has failed, or null; by whether it was allowed the environment. */
  readonly refusals: Map<boolean, string | null>;
}

const sources = new WeakMap<ServiceVersion, ModuleSource>();
const compiled = new WeakMap<ModuleSource, Compiled | string>();

/** Notes from which modules this process has loaded a program. */
export function noteModules(program: Program, source: ModuleSource): void {
  for (const version of isInstance(program) ? [] : lineOf(program)) sources.set(version, source);
}

/**
 * The counterpart in the realm of a version that the process has loaded, or why there is none. Undefined below
 * feature level 6, and for a version that no file has given.
 */
export function inRealm(version: ServiceVersion, epoch: Genesis): RealmVersion | string | undefined {
  const source = sources.get(version);
  return source && rulesOf(parametersOf(epoch)).serviceRealm
    ? place(source, version, parametersOf(epoch))
    : undefined;
}

/**
 * Why a result of `defineService`, or its instance, runs outside the realm on this machine at the newest feature
 * level. The answer may differ between machines, so execution must not depend on it.
 */
export function whyOutside(version: Program, serviceLevel?: number): string | undefined {
  if (isInstance(version))
    return (
      version.state.view && "the program gives an instance: pass the definition itself, without create()"
    );
  const source = sources.get(version);
  const placed = source && place(source, version, { featureLevel: NEWEST_FEATURE_LEVEL, serviceLevel });
  return typeof placed === "string" ? placed : undefined;
}

/** Whether a version runs outside the realm on this machine, or may do so with the settings of another. */
export function mayRunOutsideAnywhere(version: Program, serviceLevel?: number): boolean {
  if (whyOutside(version, serviceLevel) !== undefined) return true;
  const source = isInstance(version) || needsRealm(version) ? undefined : sources.get(version);
  const found = source && compile(source);
  return typeof found === "object" && found.hasOptionalEffects;
}

/** As {@link mayRunOutsideAnywhere} for a replica that serves, and so cannot wait for a run of the program. True if only such a run would tell. */
export function mayRunOutside(version: Program, serviceLevel?: number): boolean {
  if (!isInstance(version) && sources.get(version)?.needsRun?.()) return true;
  return mayRunOutsideAnywhere(version, serviceLevel);
}

/** Whether all versions of a program run in the realm, so that the process needs no guard. */
export function fitsRealm(source: ModuleSource, epoch: Genesis): boolean {
  const found = rulesOf(parametersOf(epoch)).serviceRealm ? compile(source) : "";
  return (
    typeof found !== "string" &&
    found.line.every((each) => typeof place(source, each, parametersOf(epoch)) !== "string")
  );
}

/** The newest version of a program that {@link fitsRealm}, for a process that does not import the program. */
export function loadInRealm(source: ModuleSource, epoch: Genesis): ServiceVersion | undefined {
  const found = fitsRealm(source, epoch) ? compile(source) : "";
  return typeof found === "string" ? undefined : found.line.at(-1);
}

/** As {@link inRealm} in a new cluster, for a version that the modules define and need not export. */
export function placeTested(source: ModuleSource, version: ServiceVersion): RealmVersion | string {
  compile(source, version);
  return place(source, version);
}

/** The rules of a version in an epoch, or in a new cluster. */
function rulesFor(
  { rules }: ServiceVersion,
  levels: ServiceLevels = { featureLevel: NEWEST_FEATURE_LEVEL },
): ServiceRules {
  return rulesInForce(levels, rules);
}

/** Whether a version's rules forbid it to run outside the realm. */
export function needsRealm(version: ServiceVersion, epoch?: Genesis): boolean {
  return (
    rulesFor(version, epoch && parametersOf(epoch)).strictLoading && lastingResourceOf(version) === undefined
  );
}

/** Each evaluation would leave its files, processes or sockets open. */
function lastingResourceOf({ allow }: ServiceVersion): string | undefined {
  return allow?.find((resource) => resource !== "environment");
}

function place(source: ModuleSource, version: ServiceVersion, levels?: ServiceLevels): RealmVersion | string {
  const allowed = lastingResourceOf(version);
  if (allowed !== undefined) return `its definition allows ${allowed}`;
  const found = compile(source);
  if (typeof found === "string") return found;
  const place = found.line.findIndex((each) => isSameService(each, version));
  if (place < 0) return "it defines other versions each time that it loads";
  const { program } = found;
  const { guardedResources, strictLoading, markedMembers } = rulesFor(version, levels);
  if (!guardedResources && program.hasMachineModule)
    return "it imports a module of Node that reaches the machine, which its rules let commands use";
  if (!strictLoading) return { program, place, rules: LENIENT };
  const rules = { isStrict: true, allowsEnvironment: version.allow?.includes("environment") === true };
  return strictRefusal(found, rules) ?? { program, place, rules: { ...rules, markedMembers } };
}

function strictRefusal({ program, refusals }: Compiled, rules: LoadingRules): string | null {
  if (!refusals.has(rules.allowsEnvironment)) {
    try {
      program.evaluate(rules);
      refusals.set(rules.allowsEnvironment, null);
    } catch (error) {
      refusals.set(rules.allowsEnvironment, causeOf(error));
    }
  }
  return refusals.get(rules.allowsEnvironment) ?? null;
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
    found = {
      program,
      line: program.evaluate(LENIENT).line,
      refusals: new Map(),
      hasOptionalEffects: hasOptionalEffects(source()),
    };
  } catch (error) {
    found = causeOf(error);
  }
  compiled.set(source, found);
  return found;
}
