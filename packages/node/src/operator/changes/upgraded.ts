import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { NEWEST_FEATURE_LEVEL, rulesOf } from "@destiny/core/kernel/rules";
import { KEY_VALUE } from "@destiny/core/service/key-value";
import type { ServiceId } from "@destiny/core/service/service";
import { isSameService } from "../../configuration/program.ts";
import { type Genesis, parametersOf } from "../../genesis/genesis.ts";
import { EPOCHS_LEVEL, keptServiceLevel } from "../../genesis/service-level.ts";

interface Upgrade {
  readonly service?: ServiceId | undefined;
  readonly programDigest?: string | undefined;
  readonly sourceDigest?: string | undefined;
  readonly featureLevel?: number | undefined;
  readonly isOutsideRealm?: boolean | undefined;
}

/**
 * Whether the only change that the cluster allows is an upgrade, because its level is too low or its state is
 * flat.
 */
export function needsUpgrade(genesis: Genesis): boolean {
  const { featureLevel, treeFrom } = parametersOf(genesis);
  return featureLevel < EPOCHS_LEVEL || treeFrom !== 0;
}

/**
 * The configuration with another version of the service, or a higher feature level; with neither, the newest
 * level. Throws {@link ConfigurationError} for another service, and for a level that is lower or unknown.
 */
export function upgraded(current: Genesis, wanted: Upgrade): Genesis {
  const { service } = wanted;
  const { serviceLevel: _level, uncountedCollections, ...before } = parametersOf(current);
  const { isOutsideRealm = uncountedCollections } = wanted;
  const lowest = Math.max(before.featureLevel, EPOCHS_LEVEL);
  const { featureLevel = service === undefined ? NEWEST_FEATURE_LEVEL : lowest } = wanted;
  if (featureLevel > NEWEST_FEATURE_LEVEL) {
    throw new ConfigurationError(
      `this version of Destiny has no feature level above ${NEWEST_FEATURE_LEVEL}: install a newer one`,
    );
  }
  if (featureLevel < lowest) {
    throw new ConfigurationError(
      `the cluster has feature level ${before.featureLevel}, and an upgrade cannot lead to a level below ${lowest}`,
    );
  }
  if (service !== undefined && current.service !== undefined && service.name !== current.service.name) {
    throw new ConfigurationError(
      `the cluster runs the service "${current.service.name}", and cannot be upgraded to "${service.name}": ` +
        "name a version of the same service",
    );
  }
  const { programDigest: _, ...kept } = current;
  const programDigest = nextDigest(current, wanted, featureLevel);
  return {
    ...kept,
    ...(programDigest !== undefined && { programDigest }),
    parameters: {
      ...before,
      ...keptRules(current, wanted, featureLevel),
      ...(isOutsideRealm && rulesOf({ featureLevel }).serviceRealm && { uncountedCollections: true }),
      featureLevel,
      treeFrom: 0,
      replies: before.replies ?? "proven",
    },
    ...(service !== undefined && { service: { name: service.name, version: service.version } }),
  };
}

/** The parameter by which a version that stays in force keeps its rules. */
function keptRules(current: Genesis, { service }: Upgrade, featureLevel: number): { serviceLevel?: number } {
  const running = current.service;
  const stays = running === undefined || isSameService(running, service ?? running);
  if (!stays || isSameService(running ?? null, KEY_VALUE) || !rulesOf({ featureLevel }).versionRules)
    return {};
  const serviceLevel = keptServiceLevel(current);
  return serviceLevel === undefined ? {} : { serviceLevel };
}

/**
 * The digest that the next epoch names. Throws {@link ConfigurationError} for other code under the present
 * version.
 */
function nextDigest(current: Genesis, wanted: Upgrade, featureLevel: number): string | undefined {
  const { service, programDigest } = wanted;
  if (service === undefined) return current.programDigest;
  if (!rulesOf({ featureLevel }).programDigests) return undefined;
  if (service.version !== current.service?.version) return programDigest;
  const isUnbound = current.programDigest === undefined || current.programDigest === wanted.sourceDigest;
  if (isUnbound && rulesOf({ featureLevel }).loadedDigests) return programDigest ?? current.programDigest;
  if (current.programDigest === undefined)
    return featureLevel > parametersOf(current).featureLevel ? programDigest : undefined;
  if (programDigest === undefined || programDigest === current.programDigest) return current.programDigest;
  throw new ConfigurationError(
    `version ${service.version} is in force as the program with the digest ${current.programDigest}, ` +
      `and this program has ${programDigest}: give the changed code a new version`,
  );
}
