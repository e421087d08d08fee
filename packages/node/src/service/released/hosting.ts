// biome-ignore-all lint/performance/noBarrelFile: other folders reach this folder only through this file.
import { NEWEST_FEATURE_LEVEL, rulesOf } from "@destiny/core/kernel/rules";
import { rulesInForce } from "@destiny/core/service/interface/service-rules";
import { isInstance, type Program, STORE_PROGRAM } from "../../configuration/program.ts";
import { type Genesis, parametersOf } from "../../genesis/genesis.ts";
import type { HostLog } from "../../observability/host-log.ts";
import type { DataCheck, TriedChange } from "../upgrades/data-check.ts";

export { hasOptionalEffects } from "./optional-effects.ts";
export { describeOtherNodeEnv, nodeEnvWarner } from "./other-node-env.ts";
export { ResourceUses } from "./resource-uses.ts";

/** Whether a version's rules keep it outside the realm until `destiny upgrade --enter-realm`. */
export function isBeforeRealm(version: Program, serviceLevel?: number): boolean {
  if (version === STORE_PROGRAM || (isInstance(version) && version.state.view === undefined)) return false;
  return !rulesInForce({ featureLevel: NEWEST_FEATURE_LEVEL, serviceLevel }, version.rules).serviceRealm;
}

/** An upgrade without the rule `fitData` must not wait, so it gets one slice of the check, and only a warning. */
export function checkSample(check: DataCheck, change: TriedChange, epoch: Genesis, log: HostLog): null {
  const why = rulesOf(parametersOf(epoch)).serviceRealm ? check.resume(change) : null;
  check.end();
  if (why !== null) log("warn", "stored data does not fit the next version", { why });
  return null;
}
