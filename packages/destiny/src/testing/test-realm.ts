import { existsSync, readFileSync, realpathSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { matchContracts } from "@destiny/core/service/versions/alike";
import type { ServiceVersion } from "@destiny/core/service/versions/versions";
import { type ProgramModule, traceProgram } from "@destiny/runtime/loading/program-trace";
import { type ModuleSource, sourceOf } from "@destiny/runtime/placement/module-sources";
import { needsRealm, placeInRealm } from "@destiny/runtime/placement/placement";
import { describeService, isSameService } from "@destiny/runtime/program/program";
import { joinPrograms, splitProgram } from "@destiny/runtime/program/version-file/succession";
import type { RealmVersion } from "@destiny/runtime/realm/realm-program";
import { DEFINITION_SITES } from "../definition-sites.ts";

/** A frame of the code that loads a module. */
const LOADER = /^async |(^|\()node:|[\\/]node_modules[\\/]@?(vite|jest)/;
const TOP_LEVEL = /^(?:(?:Object\.)?<anonymous> \()?((?:file:|\/).*):\d+:\d+\)?$/;
const TEST_NAME = /\.(test|spec)\.\w+$/;
const TEST_IMPORT = /["'](destiny\/testing|node:test|vitest)["']/;

/** A trace costs a process, so all tests share its result. */
const traces = new Map<string, ProgramModule[]>();
const joinedModules = new WeakMap<ServiceVersion, ModuleSource>();
const places = new WeakMap<ServiceVersion, RealmVersion | string>();

/**
 * The counterpart in the realm of a service that a test has imported; undefined if the test's own object is to run.
 * `realm` is the test's option. Throws a `ConfigurationError` if the service should run in the realm and cannot.
 */
export function placeForTest(version: ServiceVersion, realm: boolean | undefined): RealmVersion | undefined {
  if (!(realm ?? (needsRealm(version) && hasModules(version)))) return undefined;
  const parameters = {
    featureLevel: NEWEST_FEATURE_LEVEL,
    sharedGlobals: sourceOf(version)?.()[0]?.sharesGlobals,
  };
  const place = places.get(version) ?? placeInRealm(() => modulesOf(version), version, parameters, version);
  places.set(version, place);
  if (typeof place !== "string") return place;
  throw new ConfigurationError(
    `${describeService(version)} cannot run in a realm, because ${place}. ` +
      "The option realm: false tests it with the test's own modules",
  );
}

/** `next` with the running version as its predecessor, if `next` is edited in place and follows that version. */
export function afterRunning(next: ServiceVersion, running: ServiceVersion): ServiceVersion {
  if (next.inPlace === undefined || !isSameService(next.inPlace.follows, running)) return next;
  const joined = next.inPlace.after(running);
  if (needsRealm(next)) matchContracts(joined.contract);
  if (hasModules(next) && hasModules(running))
    joinedModules.set(joined, () => joinPrograms(splitProgram(modulesOf(next)).own, modulesOf(running)));
  return joined;
}

function hasModules(version: ServiceVersion): boolean {
  return (joinedModules.get(version) ?? sourceOf(version) ?? fileOf(version)) !== undefined;
}

function modulesOf(version: ServiceVersion): readonly ProgramModule[] {
  const known = joinedModules.get(version) ?? sourceOf(version);
  if (known !== undefined) return known();
  const file = fileOf(version);
  if (file === undefined)
    throw new Error("it is not defined at the top level of a module that the test imports");
  const modules = traces.get(file) ?? traceProgram(file);
  traces.set(file, modules);
  return modules;
}

/**
 * The module whose top level has defined a service, directly or through functions. Undefined if a test has done so,
 * because a test must not run again.
 */
function fileOf(service: object): string | undefined {
  const frames = (DEFINITION_SITES.get(service)?.stack ?? "").split(/\n\s+at /).slice(1);
  const end = frames.findIndex((frame) => LOADER.test(frame));
  const place = TOP_LEVEL.exec(frames.at(end < 0 ? -1 : end - 1) ?? "")?.[1] ?? "";
  const file = place.startsWith("file:") ? fileURLToPath(place) : place;
  return existsSync(file) && !isTest(file) ? file : undefined;
}

function isTest(file: string): boolean {
  const [, main = ""] = process.argv;
  if (existsSync(main) && realpathSync(main) === file) return true;
  return TEST_NAME.test(file) || TEST_IMPORT.test(readFileSync(file, "utf8"));
}
