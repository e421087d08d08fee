import { rulesOf } from "@destiny/core/kernel/rules";
import type { ServiceId } from "@destiny/core/service/interface/service";
import { rulesInForce, type ServiceLevels } from "@destiny/core/service/interface/service-rules";
import type { ServiceVersion } from "@destiny/core/service/versions/versions";
import { OWN_FILE } from "../../../determinism/guard/call-sites.ts";
import { type EpochTerms, parametersOf } from "../../../program/epoch-terms.ts";
import { isSameService } from "../../../program/program.ts";
import type { ProgramModule } from "../../../program/version-file/program-module.ts";
import type { Realm } from "../../../realm/realm.ts";
import { type Evaluation, type LoadingRules, RealmProgram } from "../../../realm/realm-program.ts";
import {
  compilerOf,
  ENTERED,
  flawOfAllowed,
  type Hosting,
  indexIn,
  type ModuleSource,
  NEW_VERSION,
  strictRulesOf,
} from "../../current/hosting.ts";
import { EarlierService } from "./earlier-service.ts";
import { HiddenBuiltIns } from "./hidden-built-ins.ts";
import { UnlistedRealm } from "./unlisted-realm.ts";

/** How modules load under rules without `strictLoading`, and before their rules are known. */
export const LENIENT: LoadingRules = { isStrict: false, allowsEnvironment: true };

let processRealm: Realm | undefined;

/** A program in the realm that all programs with rules before "0.7" share. */
export class UnlistedProgram extends RealmProgram {
  /** Whether the program imports a module of Node that reaches the machine. */
  readonly hasMachineModule: boolean;

  /** Throws, with the cause, for a program that cannot run in that realm. */
  constructor(modules: readonly ProgramModule[], wanted?: ServiceId) {
    super(modules, wanted);
    const hidden = new HiddenBuiltIns(modules);
    this.hides = hidden.hides;
    this.hasMachineModule = hidden.settle(() => {
      const trial = new UnlistedRealm(true);
      this.tryIn(trial, LENIENT);
      return trial.hasMachineModule;
    });
  }

  override get realm(): Realm {
    processRealm ??= new UnlistedRealm(false);
    return processRealm;
  }

  protected override evaluateFirst(rules: LoadingRules): Evaluation {
    return this.evaluate(rules);
  }

  protected override variablesUnder(): NodeJS.ProcessEnv {
    return super.variablesUnder(LENIENT);
  }
}

const compile = compilerOf(UnlistedProgram);

/** As `Hosting.place`. */
export const placeEarlier: Hosting["place"] = (source, version, levels, wanted) => {
  if (!rulesOf(levels).serviceRealm) return undefined;
  const { serviceRealm, set, strictLoading, guardedResources, countedCalls } = rulesInForce(
    levels,
    version.rules,
  );
  const notMoved = `it has the rules "${set}", and destiny upgrade --enter-realm has not moved it`;
  const program = flawOfAllowed(version) ?? (serviceRealm ? compile(source, wanted) : notMoved);
  if (typeof program === "string") return program;
  const place = indexIn(program, LENIENT, version);
  if (typeof place === "string") return place;
  if (!guardedResources && program.hasMachineModule)
    return "it imports a module of Node that reaches the machine, which its rules let commands use";
  const rules = strictLoading ? strictRulesOf(version) : LENIENT;
  const line = program.lineUnder(rules);
  if (typeof line === "string") return line;
  const hasNativeMethods = !rulesOf({ featureLevel: levels.realmLevel ?? levels.featureLevel }).separateSteps;
  const compiled = { ...rules, isCounted: countedCalls, skipsUnusedSteps: rulesOf(levels).countedSizes };
  return { program, place, rules: compiled, Service: EarlierService, hasNativeMethods };
};

/** Whether a version fits the realm on every machine. */
export function fitsEverywhere(
  source: ModuleSource,
  version: ServiceVersion,
  serviceLevel?: number,
): boolean {
  const placed = placeEarlier(source, version, { ...ENTERED, serviceLevel });
  return typeof placed !== "string" && !hasOptionalEffects(source());
}

/** The newest version of a program, if each version fits the realm at the levels at which it may run. */
export function newestThatFits(
  source: ModuleSource,
  epoch: EpochTerms,
  fits: (version: ServiceVersion, levels: ServiceLevels) => boolean,
): ServiceVersion | undefined {
  const levels = parametersOf(epoch);
  const program = rulesOf(levels).serviceRealm ? compile(source) : "";
  const line = typeof program === "string" ? program : program.lineUnder(LENIENT);
  if (typeof line === "string") return undefined;
  const named = line.findIndex((each) => isSameService(epoch.service ?? null, each));
  const fitsAll =
    line.every((version) => fits(version, { ...levels, realmLevel: levels.featureLevel })) &&
    line.slice(Math.max(0, named)).every((version, at) => fits(version, at === 0 ? levels : NEW_VERSION));
  return fitsAll ? line.at(-1) : undefined;
}

const importOf = (names: string): RegExp =>
  new RegExp(String.raw`\b(from|import|require|getBuiltinModule)[\s(]*["'](node:)?(${names})["']`);

const READS = [/\bprocess\.(env|argv)\b|\}\s*=\s*process\b|\bparseArgs\(/, importOf("fs|os|process")];
const PORT_MODULE = importOf("net|tls|http[s2]?|dgram");
const TIMER = /\bsetInterval\(/;

/** Each report of a replica asks again. */
const estimates = new WeakMap<readonly ProgramModule[], boolean>();

/**
 * Whether a machine's settings may make a program open a port or start a timer. This is an estimate from the
 * text, because a trial takes only the branches of one machine. It applies only to rules before "0.6".
 */
function hasOptionalEffects(modules: readonly ProgramModule[]): boolean {
  const found = estimates.get(modules) ?? estimate(modules);
  estimates.set(modules, found);
  return found;
}

function estimate(modules: readonly ProgramModule[]): boolean {
  const inOwnFile = (pattern: RegExp): boolean =>
    modules.some(({ path, content }) => OWN_FILE.test(path) && pattern.test(content));
  return (
    READS.some(inOwnFile) && (inOwnFile(TIMER) || modules.some(({ content }) => PORT_MODULE.test(content)))
  );
}
