import { fileURLToPath } from "node:url";
import { matchContracts } from "@destiny/core/service/versions/alike";
import { importVersion } from "@destiny/runtime/loading/load-service";
import { noteModules } from "@destiny/runtime/placement/module-sources";
import { readVersion } from "@destiny/runtime/program/version-file/version-file";
import type { Service } from "../define-service.ts";
import { toDestinyError } from "../errors.ts";

// biome-ignore lint/suspicious/noExplicitAny: a version file has no types.
type Untyped<Names extends string> = Record<Names, (state: never, argument?: any) => any>;

/**
 * Runs the modules of a file of `destiny build` in this process, and returns their service. `Names` are the commands and
 * queries that you call. Rejects with a `DestinyError` if the file cannot be loaded.
 */
export async function loadVersion<Names extends string = string>(
  file: string | URL,
): Promise<Service<Untyped<Names>, Record<never, never>>> {
  try {
    const { modules } = readVersion(file instanceof URL ? fileURLToPath(file) : file);
    const service = await importVersion(modules);
    if (!modules[0]?.sharesGlobals) matchContracts(service.contract);
    noteModules(service, () => modules);
    return service as never;
  } catch (error) {
    throw toDestinyError(error);
  }
}
