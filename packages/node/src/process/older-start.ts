import { hasStore, refuseOlderFolder } from "../configuration/older-folder.ts";
import { removalOf } from "../configuration/removal.ts";
import { OlderDataError, type VersionRules } from "../genesis/older-data.ts";
import { catchUp } from "../host/epochs/catch-up.ts";
import { readNewFolder } from "./new-machine.ts";

/**
 * Throws {@link OlderDataError} if a machine cannot start without the bridge. A folder with a store then keeps every
 * byte. One without a store has nothing to migrate, so it first asks the members for later epochs.
 */
export async function refuseOlderStart(directory: string, versions?: readonly VersionRules[]): Promise<void> {
  if (removalOf(directory) !== null) return;
  try {
    await refuseOlderFolder(directory, versions);
  } catch (error) {
    if (!(error instanceof OlderDataError) || hasStore(directory)) throw error;
    // A new machine learns the epochs while it waits for the change that names it.
    if (readNewFolder(directory) !== null) return;
    if (!(await catchUp(directory))) throw error;
    await refuseOlderFolder(directory, versions);
  }
}
