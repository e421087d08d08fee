// Foresees where versions would run, for foundings and upgrades. The answers may differ between machines, so execution does not use them.

import { sourceOf } from "../placement/module-sources.ts";
import { needsRealm } from "../placement/placement.ts";
import { isInstance, type Program } from "../program/program.ts";
import { resultOrCause } from "../realm/realm-program.ts";

/** The fields of the same names in a `MachineReport`. */
export interface ForeseenPlaces {
  readonly outsideRealm: string[];
  readonly sharingGlobals?: string[];
}

/** The places of an epoch's version, which comes first, and of the later ones. */
export function foreseePlaces(versions: readonly Program[]): ForeseenPlaces {
  const sharingGlobals = namesOf(versions.slice(1).filter(sharesGlobals));
  return {
    outsideRealm: namesOf(versions.filter(runsOutside)),
    ...(sharingGlobals.length > 0 && { sharingGlobals }),
  };
}

/** Whether a version of a defined service runs outside the realm. One that needs the realm runs there or not at all. */
export function runsOutside(version: Program): boolean {
  if (isInstance(version)) return version.state.view !== undefined;
  return sourceOf(version) !== undefined && !needsRealm(version);
}

function namesOf(versions: readonly Program[]): string[] {
  return versions.flatMap((each) => (isInstance(each) ? each.id : each)?.version ?? []);
}

/** A replica that serves cannot wait for a run of the program. */
function sharesGlobals(version: Program): boolean {
  const source = isInstance(version) ? undefined : sourceOf(version);
  if (source === undefined || source.needsRun?.()) return false;
  const modules = resultOrCause(source);
  return typeof modules !== "string" && modules[0]?.sharesGlobals === true;
}
