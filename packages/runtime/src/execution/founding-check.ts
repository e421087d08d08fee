import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { flawOfEncoding } from "../loading/source-encoding.ts";
import type { ModuleSource } from "../placement/module-sources.ts";
import { placeOf } from "../placement/placement.ts";
import { isInstance, type Program } from "../program/program.ts";
import { usedTranslations } from "../realm/translations.ts";
import { flawOfPlace } from "./placed-service.ts";

/**
 * Throws a `ConfigurationError` for a program that no replica would start, before a genesis binds the founders to
 * that program. Returns a warning, if there is one.
 */
export function checkForFounding(program: Program, modules: ModuleSource): string | undefined {
  const flaw = isInstance(program) ? null : flawOfPlace(program);
  if (flaw !== null) throw new ConfigurationError(flaw);
  try {
    return flawOfEncoding(modules());
  } catch {
    // The modules of a program that cannot run twice are not known. Such a program runs outside the realm.
    return undefined;
  }
}

/** The `program.cache` that each replica of a new cluster would compute; undefined outside the realm. */
export function translateForFounding(program: Program): string | undefined {
  const placed = isInstance(program) ? undefined : placeOf(program);
  if (typeof placed !== "object") return undefined;
  placed.program.translate(placed.rules);
  return usedTranslations();
}
