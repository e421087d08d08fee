import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/features";
import type { ServiceId } from "@destiny/core/service/service";
import { type Genesis, parametersOf } from "../../genesis/genesis.ts";

/** The lowest feature level that a later epoch can have. */
const EPOCHS_LEVEL = 3;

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
export function upgraded(
  current: Genesis,
  wanted: { readonly service?: ServiceId | undefined; readonly featureLevel?: number | undefined },
): Genesis {
  const { service } = wanted;
  const before = parametersOf(current);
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
  return {
    ...current,
    parameters: { ...before, featureLevel, treeFrom: 0, replies: before.replies ?? "proven" },
    ...(service !== undefined && { service: { name: service.name, version: service.version } }),
  };
}
