// The checks of a version that is about to come into force. A version in force is never checked again, so these checks
// can grow with a release while replicas, clients, audits and restores still load what an earlier release has accepted.
import type { ServiceVersion } from "@destiny/core/service/versions/versions";
import { missingRoles } from "./missing-roles.ts";

/** Each rule gives a sentence for each flaw of a definition, with the step that removes the flaw. */
const DEFINITION_RULES: readonly ((version: ServiceVersion) => readonly string[])[] = [missingRoles];

/**
 * Why the last version of `line` may not come into force; null if it may. For an upgrade or an edit, `line` begins with
 * the running version.
 */
export function flawOfNewVersion(line: readonly ServiceVersion[]): string | null {
  const flaws = line.slice(-1).flatMap((version) => DEFINITION_RULES.flatMap((rule) => rule(version)));
  return flaws.length === 0 ? null : flaws.join("; ");
}
