import { existsSync, readFileSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { SIGNER_CARD_FILE } from "@destiny/signer/card";
import { readText } from "@destiny/system/files/read-text";
import { renameDurably, replaceFile } from "@destiny/system/files/replace-file";
import { syncDirectory } from "@destiny/system/files/writing";
import { APPROVALS_FILE } from "./approval-file.ts";
import { FILES } from "./replica-files.ts";
import { readSettings } from "./replica-settings.ts";

/**
 * Puts the signer of the folder `next` in the place of a replica's present signer. Each of the two may be
 * external. `ownFolder` is the folder of the replica's embedded signer. Safe to repeat after a crash.
 */
export function promoteNextSigner(directory: string, next: string, ownFolder: string): void {
  const [card, nextCard] = [join(directory, SIGNER_CARD_FILE), join(next, SIGNER_CARD_FILE)];
  const nextText = existsSync(nextCard) ? readText(nextCard, "copy it from the signer's folder") : undefined;
  if (existsSync(card) && readFileSync(card, "utf8") !== nextText) {
    forgetSignerAddress(join(directory, FILES.settings));
    rmSync(join(directory, APPROVALS_FILE), { force: true });
    rmSync(card);
  }
  if (nextText !== undefined) {
    replaceFile(card, nextText);
    // Delete the former embedded signer, unless its folder has a signer's card: then the folder belongs to an
    // external signer.
    if (!existsSync(join(ownFolder, SIGNER_CARD_FILE))) rmSync(ownFolder, { recursive: true, force: true });
  } else if (existsSync(join(next, FILES.signer))) {
    // The signer is moved and never copied, because two copies could sign twice at one counter value.
    rmSync(ownFolder, { recursive: true, force: true });
    renameDurably(join(next, FILES.signer), ownFolder);
  }
  for (const folder of [dirname(ownFolder), next]) if (existsSync(folder)) syncDirectory(folder);
}

/** Removes the setting `signerAddress`, which is the address of the signer that is being replaced. */
function forgetSignerAddress(path: string): void {
  const { signerAddress, ...others } = readSettings(path);
  if (signerAddress !== undefined) replaceFile(path, `${JSON.stringify(others, null, 2)}\n`);
}
