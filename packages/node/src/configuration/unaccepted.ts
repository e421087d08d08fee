import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { CARD_FILE, readMemberCard } from "./member-card.ts";
import { FILES } from "./replica-files.ts";
import type { ReplicaSettings } from "./replica-settings.ts";

/** Throws {@link ConfigurationError} for a founder's folder that `destiny accept` has not completed. */
export function checkAccepted(directory: string, { id, genesis }: ReplicaSettings): void {
  if (existsSync(resolve(directory, genesis))) return;
  if (existsSync(join(directory, FILES.accepted)))
    throw new ConfigurationError(`destiny accept was interrupted in ${directory}: run that command again`);
  const card = join(directory, CARD_FILE);
  if (id !== undefined || !existsSync(card) || readMemberCard(card).cluster !== null) return;
  throw new ConfigurationError(
    `${directory} has not accepted a genesis yet: give its ${CARD_FILE} to destiny assemble, ` +
      `then run destiny accept genesis.json --config ${directory}`,
  );
}
