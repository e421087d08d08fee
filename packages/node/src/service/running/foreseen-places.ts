// Foresees where versions would run, for foundings and upgrades. The answers may differ between machines, so execution does not use them.

import { isInstance, type Program } from "../../configuration/program.ts";
import type { Genesis } from "../../genesis/genesis.ts";
import { keptServiceLevel } from "../../genesis/service-level.ts";
import { ENTERED, needsRealm, placeOf, sourceOf } from "../realm/placement.ts";
import { hasOptionalEffects, isBeforeRealm } from "../released/hosting.ts";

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
