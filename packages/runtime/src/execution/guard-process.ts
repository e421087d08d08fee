import type { RulesName, ServiceLevels } from "@destiny/core/service/interface/service-rules";
import type { ServiceVersion } from "@destiny/core/service/versions/versions";
import { freezeBuiltIns } from "../determinism/built-ins/freeze-built-ins.ts";
import { listBuiltIns } from "../determinism/built-ins/list-built-ins.ts";
import { installDeterminismGuard } from "../determinism/guard/determinism-guard.ts";
import { hideProcessData } from "../determinism/guard/process-data.ts";
import {
  installPortableBuiltIns,
  installPortableMethods,
} from "../determinism/portable/portable-built-ins.ts";
import { isPortableScope } from "../program/command-scope.ts";
import { type EpochTerms, parametersOf } from "../program/epoch-terms.ts";
import type { ModuleSource, Placed } from "../rule-sets/current/hosting.ts";
import { hostingOf, loadInRealm, testedFunction } from "../rule-sets/placement.ts";

let hardening: "off" | "when shared" | "done" = "off";
let hasPortableMethods = false;

/** Selects the time zone and the arithmetic of an epoch's version. */
export function useFeatureLevel(parameters: ServiceLevels, named?: RulesName): void {
  hostingOf({ rules: named }).useBuiltIns(parameters, named);
}

/**
 * To be called before a program is loaded, because a module may compute a local date or keep a reference to
 * `Date.now`. The built-ins stay as they are if the program will run in the realm. Returns what `loadInRealm` does.
 */
export async function prepareForProgram(
  modules: ModuleSource,
  epoch: EpochTerms,
): Promise<ServiceVersion | undefined> {
  useFeatureLevel(parametersOf(epoch));
  const inRealm = await loadInRealm(modules, epoch);
  if (inRealm === undefined) installDeterminismGuard();
  return inRealm;
}

/**
 * Has the built-ins frozen before a service uses them. To be called by every process that executes a user's
 * service, after the service's module is loaded, because a module may add to the built-ins.
 */
export function hardenWhenShared(): void {
  if (hardening === "off") hardening = "when shared";
}

/** To be called before a service runs outside the realm. */
export function shareBuiltIns(): void {
  installDeterminismGuard();
  if (hardening !== "when shared") return;
  hardening = "done";
  hideProcessData();
  const replaced = listBuiltIns();
  installPortableBuiltIns(isPortableScope, testedFunction);
  freezeBuiltIns(new Set([...replaced, ...listBuiltIns()]));
}

/**
 * To be called before a service runs in the realm. Node gives it values of the process, such as a `Buffer`'s iterator.
 * Their methods must not depend on whether this process has run an earlier epoch outside the realm.
 */
export function shareMethods({ hasNativeMethods }: Placed): void {
  if (hardening !== "when shared" || hasPortableMethods || hasNativeMethods) return;
  hasPortableMethods = true;
  installPortableMethods();
}
