import { join, resolve } from "node:path";
import { DEFAULT_PROTOCOL, trustsSigners } from "@destiny/core/catalogue";
import { CARD_FILE } from "@destiny/node/configuration/member-card";
import { FILES } from "@destiny/node/configuration/replica-files";
import { protocolOf } from "@destiny/node/genesis/check-genesis";
import { type DrawnKeys, type MachinePlace, writeSettings } from "../init/create-machine.ts";
import { drawCard, type MachineOwner } from "../init/draw-keys.ts";
import { writeNewFolder } from "../init/new-folder.ts";
import type { FoundingScheme } from "./founding-cards.ts";
import { embeddedSignerError } from "./trusted-signers.ts";

/** The specification of one machine of a cluster that is yet to be founded. */
export interface FounderPlan extends MachinePlace, MachineOwner {
  /** `DEFAULT_PROTOCOL` if absent. */
  readonly protocol?: string | undefined;
  /** The kind of all certificates. If absent, that of the external signer, or else lists. */
  readonly certificates?: FoundingScheme | undefined;
}

/**
 * Makes a replica's folder that has keys and a founding card, and no genesis yet. Throws {@link
 * ConfigurationError}, and then leaves no files.
 */
export async function createFounder(plan: FounderPlan): Promise<DrawnKeys> {
  const { signer, administrator, organisation, certificates: kind = signer?.scheme ?? "list" } = plan;
  const protocol = protocolOf(plan.protocol ?? DEFAULT_PROTOCOL);
  if (signer === undefined && trustsSigners(protocol))
    throw embeddedSignerError(protocol.name, "this machine");
  const directory = resolve(plan.directory);
  const card = await writeNewFolder(directory, FILES.settings, async (draft) =>
    drawCard(draft, {
      purpose: { cluster: null, protocol: protocol.name, administrator, organisation },
      name: "destiny",
      kinds: { commits: kind, replies: kind, fast: protocol.fastPath === true ? kind : undefined },
      addresses: await writeSettings(draft, plan),
      signer,
    }),
  );
  return { card, cardPath: join(directory, CARD_FILE) };
}
