import type { ServiceVersion } from "@destiny/core/service/versions/versions";
import { freezeBuiltIns } from "../determinism/built-ins/freeze-built-ins.ts";
import { listBuiltIns } from "../determinism/built-ins/list-built-ins.ts";
import { installDeterminismGuard, useUtc } from "../determinism/guard/determinism-guard.ts";
import { hideProcessData } from "../determinism/guard/process-data.ts";
import {
  installPortableBuiltIns,
  installPortableMethods,
} from "../determinism/portable/portable-built-ins.ts";
import { PORTABLE_MATH } from "../determinism/portable/portable-math.ts";
import { usePortablePowers } from "../determinism/portable/portable-powers.ts";
import type { ModuleSource } from "../placement/module-sources.ts";
import { loadInRealm } from "../placement/placement.ts";
import type { EpochTerms } from "../program/epoch-terms.ts";
import { freezeProcessObjects } from "../realm/process-objects.ts";

let hardening: "off" | "when shared" | "done" = "off";
let hasSharedMethods = false;

/** Gives this process the time zone and the arithmetic that all replicas of a service have. */
export function useCommonSettings(): void {
  usePortablePowers();
  useUtc();
}

/**
 * To be called before a program is loaded, because a module may compute a local date or keep a reference to
 * `Date.now`. The built-ins stay as they are if the program will run in the realm. Returns what `loadInRealm` does.
 */
export function prepareForProgram(modules: ModuleSource, epoch: EpochTerms): ServiceVersion | undefined {
  useCommonSettings();
  const inRealm = loadInRealm(modules, epoch);
  if (inRealm === undefined) guardProcess();
  return inRealm;
}

function guardProcess(): void {
  installDeterminismGuard();
  if (Math.exp !== PORTABLE_MATH["exp"]) Object.assign(Math, PORTABLE_MATH);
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
  guardProcess();
  if (hardening !== "when shared") return;
  hardening = "done";
  hideProcessData();
  const replaced = listBuiltIns();
  installPortableBuiltIns();
  freezeBuiltIns(new Set([...replaced, ...listBuiltIns()]));
}

/**
 * To be called before a service runs in the realm. It gets values of the process, such as errors. The service must not
 * change what those inherit, and their methods must not depend on whether this process has run an earlier epoch outside the realm.
 */
export function shareMethods(): void {
  if (hardening === "off" || hasSharedMethods) return;
  hasSharedMethods = true;
  if (hardening === "when shared") installPortableMethods();
  freezeProcessObjects();
}
