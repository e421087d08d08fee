import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { rulesOf } from "@destiny/core/kernel/rules";
import type { Genesis } from "./genesis.ts";

/** Throws a {@link ConfigurationError} if a genesis keeps earlier rules at a level whose replicas cannot. */
export function checkServiceLevel({ parameters }: Genesis): void {
  if (parameters.serviceLevel !== undefined && !rulesOf(parameters).versionRules)
    throw new ConfigurationError(
      '"serviceLevel" needs feature level 6, and this cluster has a lower level: drop it',
    );
}
