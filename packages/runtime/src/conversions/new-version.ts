// The checks of a version that is about to come into force. A version in force is never checked again, so these checks
// can grow with a release while replicas, clients, audits and restores still load what an earlier release has accepted.

import { rulesOf } from "@destiny/core/kernel/rules";
import { versionLevelOf } from "@destiny/core/parameters";
import type { ServiceVersion } from "@destiny/core/service/versions/versions";
import { type EpochTerms, parametersOf } from "../program/epoch-terms.ts";
import { flawOfConversions } from "./left-over.ts";
import { missingRoles } from "./missing-roles.ts";
import { flawsOfSealed } from "./sealed-changes.ts";
import { unknownTimeZones } from "./unknown-time-zones.ts";

/** Each rule gives a sentence for each flaw of a definition, with the step that removes the flaw. */
const DEFINITION_RULES: readonly ((version: ServiceVersion) => readonly string[])[] = [
  missingRoles,
  unknownTimeZones,
];

/**
 * Why the last version of `line` may not come into force; null if it may. For an upgrade or an edit, `line` begins with
 * the running version.
 */
export function flawOfNewVersion(line: readonly ServiceVersion[]): string | null {
  const flaws = [
    ...line.slice(-1).flatMap((version) => DEFINITION_RULES.flatMap((rule) => rule(version))),
    // A version that an upgrade skips also converts.
    ...(line.length > 1 ? line.slice(1) : line).flatMap((version) => flawOfConversions(version) ?? []),
    ...line.slice(1).flatMap((version, at) => flawsOfSealed(line[at] as ServiceVersion, version)),
  ];
  return flaws.length === 0 ? null : flaws.join("; ");
}

/** Whether the version of an epoch had to pass {@link flawOfNewVersion}, or has to. */
export function checksVersion(epoch: EpochTerms): boolean {
  return rulesOf({ featureLevel: versionLevelOf(parametersOf(epoch)) }).checkedVersions;
}
