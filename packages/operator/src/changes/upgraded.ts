import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { NEWEST_FEATURE_LEVEL, rulesOf } from "@destiny/core/kernel/rules";
import { KEY_VALUE } from "@destiny/core/key-value/key-value";
import { type Parameters, versionLevelOf } from "@destiny/core/parameters";
import type { ServiceId } from "@destiny/core/service/interface/service";
import { type Genesis, parametersOf } from "@destiny/node/genesis/genesis";
import { isSameService } from "@destiny/runtime/program/program";

/** An upgrade of the service or of the feature level. With neither, the feature level rises to the newest. */
export interface Upgrade {
  readonly service?: ServiceId | undefined;
  /** The digest of the program that has this version of the service. */
  readonly programDigest?: string | undefined;
  /** The digest of the same program's own source files. If an epoch names that, `programDigest` may replace it. */
  readonly sourceDigest?: string | undefined;
  readonly featureLevel?: number | undefined;
  /** Whether the realm may be unable to run this version. If absent, as for the present version. */
  readonly isOutsideRealm?: boolean | undefined;
  /** Whether this version's file asks that the versions in it share their globals. Only level 9 does that. */
  readonly sharesGlobals?: boolean | undefined;
}

/**
 * The configuration after an upgrade. Throws {@link ConfigurationError} for another service, for a level
 * that is lower or unknown, and for a raise together with a new version.
 */
export function upgraded(current: Genesis, wanted: Upgrade): Genesis {
  const { service } = wanted;
  const running = current.service ?? service ?? null;
  const before = parametersOf(current).featureLevel;
  const { featureLevel = service === undefined ? NEWEST_FEATURE_LEVEL : before } = wanted;
  if (featureLevel > NEWEST_FEATURE_LEVEL) {
    throw new ConfigurationError(
      `this version of Destiny has no feature level above ${NEWEST_FEATURE_LEVEL}: install a newer one`,
    );
  }
  if (featureLevel < before) {
    throw new ConfigurationError(`the cluster has feature level ${before}, and an upgrade cannot lower it`);
  }
  if (service !== undefined && current.service !== undefined && service.name !== current.service.name) {
    throw new ConfigurationError(
      `the cluster runs the service "${current.service.name}", and cannot be upgraded to "${service.name}": ` +
        "name a version of the same service",
    );
  }
  // The release before replays the slot that raises the level, and could not run a later version's conversion.
  if (featureLevel > before && !isSameService(service ?? running, running)) {
    throw new ConfigurationError(
      "one change cannot raise the feature level and bring a new version: first run destiny upgrade without a version",
    );
  }
  const { programDigest: _, ...kept } = current;
  const programDigest = nextDigest(current, wanted);
  return {
    ...kept,
    ...(programDigest !== undefined && { programDigest }),
    parameters: parametersAfter(current, wanted, featureLevel),
    ...(service !== undefined && { service: { name: service.name, version: service.version } }),
  };
}

function parametersAfter(current: Genesis, wanted: Upgrade, featureLevel: number): Parameters {
  const { serviceLevel, realmLevel, repeatsInitial, sharedGlobals, limitsLevel, ...rest } =
    parametersOf(current);
  const { uncountedCollections, versionLevel: _, ...others } = rest;
  const service = wanted.service ?? current.service ?? null;
  // An epoch that names no service may be given the name of the one that it runs.
  const stays = current.service === undefined || isSameService(current.service, service);
  const next: Parameters = {
    ...others,
    featureLevel,
    ...((wanted.isOutsideRealm ?? uncountedCollections) && { uncountedCollections: true }),
  };
  if (rulesOf(next).versionLevels) {
    if (isSameService(service, KEY_VALUE)) return next;
    return { ...next, versionLevel: stays ? versionLevelOf(current.parameters) : featureLevel };
  }
  if (!stays) return wanted.sharesGlobals ? { ...next, sharedGlobals: true } : next;
  const records = Object.entries({ serviceLevel, realmLevel, repeatsInitial, sharedGlobals, limitsLevel });
  return { ...next, ...Object.fromEntries(records.filter(([, value]) => value !== undefined)) };
}

/**
 * The digest that the next epoch names. Throws {@link ConfigurationError} for other code under the present
 * version.
 */
function nextDigest(current: Genesis, { service, programDigest, sourceDigest }: Upgrade): string | undefined {
  if (service === undefined) return current.programDigest;
  if (service.version !== current.service?.version) return programDigest;
  const isUnbound = current.programDigest === undefined || current.programDigest === sourceDigest;
  if (isUnbound) return programDigest ?? current.programDigest;
  if (programDigest === undefined || programDigest === current.programDigest) return current.programDigest;
  throw new ConfigurationError(
    `version ${service.version} is in force as the program with the digest ${current.programDigest}, ` +
      `and this program has ${programDigest}: give the changed code a new version`,
  );
}
