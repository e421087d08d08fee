// Foresees where versions would run, for foundings and upgrades. The answers may differ between machines, so execution does not use them.

import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { rulesInForce } from "@destiny/core/service/interface/service-rules";
import { isInstance, type Program, STORE_PROGRAM } from "../../configuration/program.ts";
import type { Genesis } from "../../genesis/genesis.ts";
import { keptServiceLevel } from "../../genesis/service-level.ts";
import { ENTERED, needsRealm, placeOf, sourceOf } from "../realm/placement.ts";
import { hasOptionalEffects } from "../released/optional-effects.ts";

/** The fields of the same names in a `MachineReport`. */
export interface ForeseenPlaces {
  readonly outsideRealm: string[];
  readonly beforeRealm?: string[];
}

/** The places of an epoch's version, which comes first, and of the later ones. */
export function foreseePlaces(versions: readonly Program[], epoch: Genesis): ForeseenPlaces {
  const list = (matches: (version: Program, serviceLevel?: number) => boolean): string[] =>
    versions
      .filter((each, at) => matches(each, at === 0 ? keptServiceLevel(epoch) : undefined))
      .flatMap((each) => (isInstance(each) ? each.id : each)?.version ?? []);
  return {
    outsideRealm: list((each, level) => isUnknown(each) || mayNotFit(each, level)),
    beforeRealm: list(isBeforeRealm),
  };
}

/** Whether the first version of a new cluster may run outside the realm on some machine. */
export function mayBeginOutside(version: Program): boolean {
  return isBeforeRealm(version) || mayNotFit(version);
}

function isBeforeRealm(version: Program, serviceLevel?: number): boolean {
  if (version === STORE_PROGRAM || (isInstance(version) && version.state.view === undefined)) return false;
  return !rulesInForce({ featureLevel: NEWEST_FEATURE_LEVEL, serviceLevel }, version.rules).serviceRealm;
}

/** Whether only a run of the program would tell, for which a replica that serves cannot wait. */
function isUnknown(version: Program): boolean {
  return !(isInstance(version) || needsRealm(version)) && sourceOf(version)?.needsRun?.() === true;
}

/** A version that needs the realm runs there or not at all, so nothing is estimated about it. */
function mayNotFit(version: Program, serviceLevel?: number): boolean {
  if (isInstance(version)) return version.state.view !== undefined;
  const source = sourceOf(version);
  if (source === undefined || needsRealm(version)) return false;
  return typeof placeOf(version, { ...ENTERED, serviceLevel }) === "string" || hasOptionalEffects(source());
}
