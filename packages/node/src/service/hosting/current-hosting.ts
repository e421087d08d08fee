import type { ServiceVersion } from "@destiny/core/service/versions/versions";
import { caughtWarner, STRICT_POLICY, setGuardPolicy } from "../guard/guard-policy.ts";
import { runGuarded } from "../guard/guarded-invocation.ts";
import { useEnvironment } from "../loading/first-environment.ts";
import { flawOfEncoding } from "../loading/source-encoding.ts";
import { RealmProgram } from "../realm/realm-program.ts";
import { RealmService } from "../realm/realm-service.ts";
import {
  compilerOf,
  flawOfAllowed,
  type Hosting,
  indexIn,
  type ModuleSource,
  strictRulesOf,
} from "./hosting.ts";

const compile = compilerOf(RealmProgram);

/** How a version with the rules "0.7" is hosted. */
export const CURRENT_HOSTING: Hosting = {
  needsRealm: (version) => flawOfAllowed(version) === undefined,
  place(source, version, _, wanted) {
    const program = flawOfAllowed(version) ?? compile(source, wanted);
    if (typeof program === "string") return program;
    const rules = strictRulesOf(version);
    const place = flawOfEncoding(program.modules) ?? indexIn(program, rules, version);
    if (typeof place === "string") return place;
    return {
      program,
      place,
      rules: { ...rules, markedMembers: true, isCounted: true },
      Service: RealmService,
    };
  },
  guardOf: (_, { allow, onCaught, runner }) => ({
    scope: "guarded service",
    enter: runGuarded,
    install: (hasEqualCaches) =>
      setGuardPolicy({ ...STRICT_POLICY, allow, onCaught, runner: hasEqualCaches ? undefined : runner }),
  }),
  listenerOf: (log) => ({ options: { onCaught: caughtWarner(log) } }),
  checkData: (check, change) => check.resume(change),
};

/** The versions of a program whose definition is not known yet; undefined if it cannot load in the realm. */
export function lineInRealm(source: ModuleSource): readonly ServiceVersion[] | undefined {
  const program = compile(source);
  if (typeof program === "string") return undefined;
  const environment = { ...process.env };
  for (const allowsEnvironment of [false, true]) {
    const line = program.lineUnder({ isStrict: true, allowsEnvironment });
    useEnvironment(environment);
    if (typeof line !== "string") return line;
  }
  return undefined;
}
