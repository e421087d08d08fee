// Decides whether a version of a service runs in the realm, or shares the replica's built-ins as in the released versions.
import { rulesOf } from "@destiny/core/kernel/rules";
import { lineOf, type ServiceVersion } from "@destiny/core/service/versions/versions";
import { isInstance, isSameService, type Program } from "../../configuration/program.ts";
import { type Genesis, parametersOf } from "../../genesis/genesis.ts";
import { describeError } from "../error-description.ts";
import type { ProgramModule } from "../loading/program-trace.ts";
import { LENIENT, RealmProgram } from "./realm-program.ts";
import type { RealmVersion } from "./realm-service.ts";

/** Gives the same list at each call. Throws if the modules are not known. */
export type ModuleSource = () => readonly ProgramModule[];

interface Compiled {
  readonly program: RealmProgram;
  readonly line: readonly ServiceVersion[];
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
  return source && rulesOf(parametersOf(epoch)).serviceRealm ? place(source, version) : undefined;
}

/** Whether all versions of a program run in the realm, so that the process needs no guard. */
export function fitsRealm(source: ModuleSource, epoch: Genesis): boolean {
  const found = rulesOf(parametersOf(epoch)).serviceRealm ? compile(source) : "";
  return typeof found !== "string" && found.line.every((each) => typeof place(source, each) !== "string");
}

function place(source: ModuleSource, version: ServiceVersion): RealmVersion | string {
  const allowed = version.allow?.find((resource) => resource !== "environment");
  // Each evaluation would leave its files, processes or sockets open.
  if (allowed !== undefined) return `its definition allows ${allowed}`;
  const found = compile(source);
  if (typeof found === "string") return found;
  const place = found.line.findIndex((each) => isSameService(each, version));
  return place < 0
    ? "it defines other versions each time that it loads"
    : { program: found.program, place, rules: LENIENT };
}

function compile(source: ModuleSource): Compiled | string {
  let found = compiled.get(source);
  if (found !== undefined) return found;
  try {
    const program = new RealmProgram(source());
    found = { program, line: program.evaluate(LENIENT).line };
  } catch (error) {
    found = describeError(error)
      .replace(/^\w*Error: /, "")
      .split(/\s*\n\s*/, 2)
      .join(" ");
  }
  compiled.set(source, found);
  return found;
}
