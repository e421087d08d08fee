import { hkdfSync } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { fromHex } from "@destiny/core/wire/hex";
import type { BlsBackend } from "@destiny/crypto/bls/backend";
import { generateMultisigKey, type MultisigMember } from "@destiny/crypto/certificates/keys";
import { readText } from "@destiny/system/files/read-text";
import { removeDraftsOf, renameDurably, replaceFile } from "@destiny/system/files/replace-file";
import { checkSecretFile } from "../files/secret-file.ts";
import { withAdvice } from "../store/file/opening-errors.ts";
import { type ReplicaSecrets, readReplicaKey } from "./key-files.ts";
import { CARD_FILE, type MemberCard, readMemberCard } from "./member-card.ts";
import { promoteNextSigner } from "./next-signer.ts";
import { FILES } from "./replica-files.ts";
import { readSettings } from "./replica-settings.ts";

/** The folder, in a replica's folder, of the keys that `rotate` brings into force. */
export const NEXT_FOLDER = "next";
/** The temporary name of `next/` while that folder is written, and while it is deleted. */
const NEXT_DRAFT = "next.draft";

/** The keys that `destiny keys` has generated into one folder. */
export interface MachineKeys {
  readonly card: MemberCard;
  readonly secrets: ReplicaSecrets;
  /** The private key of the card's certificate. */
  readonly tlsKeyPem: string;
}

/**
 * The keys in a folder that `destiny keys` has written; null if the folder has no card. Throws
 * {@link ConfigurationError}.
 */
export function readMachineKeys(folder: string): MachineKeys | null {
  if (!existsSync(join(folder, CARD_FILE))) return null;
  const remedy = "restore it from where destiny keys wrote it";
  const tlsKey = join(folder, FILES.tlsKey);
  checkSecretFile(tlsKey, remedy);
  return {
    card: readMemberCard(join(folder, CARD_FILE)),
    secrets: readReplicaKey(join(folder, FILES.key)),
    tlsKeyPem: readText(tlsKey, remedy),
  };
}

/**
 * The keys in `next/` of a replica's folder; null if there are none. They stay readable until
 * {@link promoteNextKeys} has completed.
 */
export function readNextKeys(directory: string): MachineKeys | null {
  return readMachineKeys(join(directory, NEXT_FOLDER));
}

/**
 * Replaces the replica's present keys and signer with those in `next/`, and deletes the old ones. The signer
 * must not run. A crash in between can leave a mixture of old and new keys. So a replica that starts must
 * call this function first whenever an epoch in force names the keys in `next/`.
 */
export function promoteNextKeys(directory: string): void {
  const next = join(directory, NEXT_FOLDER);
  const draft = join(directory, NEXT_DRAFT);
  if (!existsSync(next)) return;
  const signer = signerDirectoryOf(directory);
  withAdvice(directory, () => {
    promoteNextSigner(directory, next, signer);
    for (const name of [FILES.tlsKey, FILES.key, CARD_FILE]) {
      const path = join(directory, name);
      const mode = name === CARD_FILE ? 0o644 : 0o600;
      // A draft that an earlier attempt has left holds keys.
      removeDraftsOf(path);
      replaceFile(path, readFileSync(join(next, name)), mode);
    }
    rmSync(draft, { recursive: true, force: true });
    renameDurably(next, draft);
    rmSync(draft, { recursive: true });
  });
}

/**
 * Makes `next/` atomically: `write` fills a temporary folder, which is then renamed. Throws {@link
 * ConfigurationError} if the signer's folder is on another file system, because the new signer could not be
 * moved there later.
 */
export async function writeNextFolder<T>(
  directory: string,
  write: (folder: string) => Promise<T>,
): Promise<T> {
  const signer = signerDirectoryOf(directory);
  if (statSync(existsSync(signer) ? signer : dirname(signer)).dev !== statSync(directory).dev) {
    throw new ConfigurationError(
      `${signer} is on another file system than ${directory}, so new keys cannot take its place: use destiny replace with a new folder`,
    );
  }
  const draft = join(directory, NEXT_DRAFT);
  withAdvice(draft, () => {
    rmSync(draft, { recursive: true, force: true });
    mkdirSync(draft, { mode: 0o700 });
  });
  try {
    const written = await write(draft);
    renameDurably(draft, join(directory, NEXT_FOLDER));
    return written;
  } finally {
    rmSync(draft, { recursive: true, force: true });
  }
}

/**
 * The multi-signature key for replies that a member uses once its cluster has given up the threshold key. The
 * key follows from the host seed, so no file changes. It is independent of the member's share of the
 * threshold key, because f + 1 shares reveal all others.
 */
export function standbyKeyOf(
  { hostSeed }: Pick<ReplicaSecrets, "hostSeed">,
  backend: BlsBackend,
): { readonly secret: string; readonly member: MultisigMember } {
  const seed = fromHex(hostSeed);
  const derive = (length: number): Uint8Array =>
    new Uint8Array(hkdfSync("sha256", seed, "", "destiny standby key for replies", length));
  return generateMultisigKey(backend, derive);
}

function signerDirectoryOf(directory: string): string {
  return resolve(directory, readSettings(join(directory, FILES.settings)).signer);
}
