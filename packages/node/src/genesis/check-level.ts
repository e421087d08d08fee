import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { type Genesis, parametersOf } from "./genesis.ts";

/** The parameters that only some feature levels have, with the lowest and the highest of those levels. */
const LEVELS = [
  ["serviceLevel", 6, 9],
  ["realmLevel", 7, 9],
  ["repeatsInitial", 7, 9],
  ["storageLevel", 7, 9],
  ["sharedGlobals", 8, 9],
  ["limitsLevel", 9, 9],
  ["versionLevel", 10, Infinity],
] as const;

/** Throws {@link ConfigurationError} if a genesis has a parameter that its feature level lacks. */
export function checkLevel(genesis: Genesis): void {
  const parameters = parametersOf(genesis);
  const { featureLevel } = parameters;
  for (const [name, lowest, highest] of LEVELS) {
    if (parameters[name] !== undefined && (featureLevel < lowest || featureLevel > highest))
      throw new ConfigurationError(`feature level ${featureLevel} has no parameter "${name}": drop it`);
  }
}
