// The only file of this package that imports `service/released`.

import type { Service } from "@destiny/core/service/interface/service";
import { type ServiceLevels, serviceRulesOf } from "@destiny/core/service/interface/service-rules";
import type { ServiceVersion } from "@destiny/core/service/versions/versions";
import type { Genesis } from "../../genesis/genesis.ts";
import { CURRENT_HOSTING, lineInRealm } from "../hosting/current-hosting.ts";
import { type Hosting, type ModuleSource, NEW_VERSION } from "../hosting/hosting.ts";
import { hasWithheldOutput } from "../realm/machine-modules.ts";
import { EARLIER_HOSTING, isLikelyEarlier, loadEarlier } from "../released/hosting.ts";

const isCurrent = ({ rules }: Pick<Service, "rules">): boolean =>
  serviceRulesOf(undefined, rules).currentRules;

/** How a version is hosted. */
export function hostingOf(version: Pick<Service, "rules">): Hosting {
  return isCurrent(version) ? CURRENT_HOSTING : EARLIER_HOSTING;
}

/**
 * The newest version of a program, for a process that does not import the program. Undefined if a version runs
 * outside the realm, or will do so after an upgrade.
 */
export async function loadInRealm(source: ModuleSource, epoch: Genesis): Promise<ServiceVersion | undefined> {
  const fits = (version: ServiceVersion, levels: ServiceLevels): boolean =>
    typeof hostingOf(version).place(source, version, levels) === "object";
  const line = isLikelyEarlier(source, epoch) ? undefined : lineInRealm(source);
  if (!line?.every(isCurrent)) return loadEarlier(source, epoch, fits);
  return line.every((version) => fits(version, NEW_VERSION)) ? line.at(-1) : undefined;
}

/**
 * Whether a replica must also import a program that {@link loadInRealm} has loaded. Only the import prints, and the
 * checks before an upgrade must not run in the realm of the running version.
 */
export function needsImport(newest: ServiceVersion): boolean {
  return !isCurrent(newest) || (newest.previous ?? newest.inPlace) !== undefined || hasWithheldOutput();
}
