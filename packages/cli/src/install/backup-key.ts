import { existsSync, mkdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { createClientKey, readClientId, readExposedClientId } from "@destiny/node/configuration/key-files";
import { FILES } from "@destiny/node/configuration/replica-files";
import { readSettings } from "@destiny/node/configuration/replica-settings";
import { namedKeysOf } from "@destiny/node/genesis/client-policy";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { historyOf, trustedReadersOf } from "@destiny/node/genesis/history-readers";
import { readText } from "@destiny/system/files/read-text";
import { UsageError } from "../output/failure.ts";
import { giveTo, PLACES, USERS } from "./system.ts";
import { writeBelow } from "./units.ts";

/** The text of a key that is yet to be installed for the backup. Throws {@link UsageError}. */
export function readAuditorKey(
  { root, auditorKey }: { readonly root: string; readonly auditorKey?: string | undefined },
  folder: string,
  epoch: Genesis,
): string | undefined {
  const drawn = join(folder, FILES.auditorKey);
  // The service's user can write to an installed folder, so no key is taken from there.
  const path = auditorKey ?? (folder !== join(root, PLACES.replica) && existsSync(drawn) ? drawn : undefined);
  if (path === undefined) return undefined;
  const id = readClientId(path);
  if (epoch.administrators?.keys.includes(id))
    throw new UsageError(
      `${path} is an administrator's key, which must not stay on a server: give --auditor-key the key of an auditor`,
    );
  // A new machine must run before the change that admits both the machine and its auditor.
  const mayBecomeAuditor = isLaterMachine(folder) && !namedKeysOf(epoch.admission).includes(id);
  if (!historyOf(epoch).auditors.includes(id) && !mayBecomeAuditor)
    throw new UsageError(
      `${path} is no auditor's key, and cannot export: add it first, with destiny history`,
    );
  return readText(path, "name the key of an auditor");
}

/** Installs the key of backup, follower and mirror. Without one, an installed key stays, or a new one is generated. */
export function installAuditorKey(root: string, key: string | undefined): void {
  const path = join(root, PLACES.backupKey);
  mkdirSync(dirname(path), { recursive: true });
  if (key !== undefined) writeBelow(root, PLACES.backupKey, key, 0o600);
  else if (!existsSync(path)) createClientKey(path);
  giveTo(USERS.backup, root, PLACES.backupKey);
}

/** Warns if the installed key cannot export, because it is not yet or no longer an auditor's. */
export function backupWarnings(root: string, epoch: Genesis): string[] {
  const path = join(root, PLACES.backupKey);
  const id = readExposedClientId(path);
  if (trustedReadersOf(epoch).includes(id)) return [];
  return [
    `The backups and the follower fail until the administrators make ${id} an auditor: with destiny history --add-auditor, ` +
      "or with that option in the change that admits this machine. The admission of a new organisation needs no option. " +
      "If they have removed that key, install a new one with --auditor-key.",
  ];
}

/** Whether `destiny keys --cluster` has made the folder. */
function isLaterMachine(folder: string): boolean {
  return (
    existsSync(join(folder, FILES.genesis)) && readSettings(join(folder, FILES.settings)).id === undefined
  );
}
