import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { rulesOf } from "@destiny/core/kernel/rules";
import { type Genesis, parametersOf } from "./genesis.ts";

/** The lowest feature level that a later epoch can have. */
export const EPOCHS_LEVEL = 3;

/** The `serviceLevel` of an epoch's version if that version stays in force at feature level 6 or higher. */
export function keptServiceLevel(epoch: Genesis): number | undefined {
  const parameters = parametersOf(epoch);
  return rulesOf(parameters).versionRules
    ? parameters.serviceLevel
    : Math.max(parameters.featureLevel, EPOCHS_LEVEL);
}

/** Throws a {@link ConfigurationError} if a genesis has a parameter of its service that its level lacks. */
export function checkServiceLevel({ parameters }: Genesis): void {
  for (const name of ["serviceLevel", "uncountedCollections"] as const)
    if (parameters[name] !== undefined && !rulesOf(parameters).versionRules)
      throw new ConfigurationError(
        `"${name}" needs feature level 6, and this cluster has a lower level: drop it`,
      );
}
