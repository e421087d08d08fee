// Foresees where versions would run, for foundings and upgrades. The answers may differ between machines, so execution does not use them.

import { type EpochTerms, parametersOf } from "../program/epoch-terms.ts";
import { isInstance, type Program } from "../program/program.ts";
import { keptServiceLevel } from "../program/service-level.ts";
import { resultOrCause } from "../realm/realm-program.ts";
import { fitsEverywhere, hostingOf, isBeforeRealm, sourceOf } from "../rule-sets/placement.ts";
import { flawOfLanguage } from "./placed-service.ts";
import { flawOfRaise } from "./stack-check.ts";

/** The fields of the same names in a `MachineReport`. */
export interface ForeseenPlaces {
  readonly outsideRealm: string[];
  readonly beforeRealm?: string[];
  readonly sharingGlobals?: string[];
  readonly namingRules?: string[];
  readonly unreadyForRaise?: string | undefined;
}

/** The places of an epoch's version, which comes first, and of the later ones. */
export function foreseePlaces(versions: readonly Program[], epoch: EpochTerms): ForeseenPlaces {
  const list = (matches: (version: Program, serviceLevel?: number) => boolean): string[] =>
    versions
      .filter((each, at) => matches(each, at === 0 ? keptServiceLevel(epoch) : undefined))
      .flatMap((each) => (isInstance(each) ? each.id : each)?.version ?? []);
  const [running] = versions;
  const leastRaise = { featureLevel: (parametersOf(epoch).featureLevel ?? 1) + 1 };
  const sharingGlobals = list((each) => each !== running && sharesGlobals(each));
  return {
    outsideRealm: list((each, level) => mayNotFit(each, level, false)),
    beforeRealm: list(isBeforeRealm),
    ...(sharingGlobals.length > 0 && { sharingGlobals }),
    namingRules: list((each) => !isInstance(each) && each.rules !== undefined),
    unreadyForRaise: running && (flawOfLanguage(leastRaise, running) ?? flawOfRaise(running, epoch)),
  };
}

/** Whether the first version of a new cluster may run outside the realm on some machine. */
export function mayBeginOutside(version: Program): boolean {
  return isBeforeRealm(version) || mayNotFit(version);
}

function sharesGlobals(version: Program): boolean {
  const source = isInstance(version) ? undefined : sourceOf(version);
  if (source === undefined || source.needsRun?.()) return false;
  const modules = resultOrCause(source);
  return typeof modules !== "string" && modules[0]?.sharesGlobals === true;
}

/** A version that needs the realm runs there or not at all. A replica that serves cannot wait for a run of the program. */
function mayNotFit(version: Program, serviceLevel?: number, canWait = true): boolean {
  if (isInstance(version)) return version.state.view !== undefined;
  const source = sourceOf(version);
  if (source === undefined || hostingOf(version).needsRealm(version)) return false;
  return (!canWait && source.needsRun?.()) || !fitsEverywhere(source, version, serviceLevel);
}
