import { randomBytes } from "node:crypto";
import { lchownSync, realpathSync, rmSync, statSync } from "node:fs";
import { dirname } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { fromHex, toHex } from "@destiny/core/wire/hex";
import { publicKeyOf } from "@destiny/crypto/signatures/hex-keys";
import { isThere } from "@destiny/system/files/read-text";
import { renameDurably } from "@destiny/system/files/replace-file";
import { syncDirectory } from "@destiny/system/files/writing";
import { z } from "zod";
import { ignoreFile } from "../files/git-ignore.ts";
import { readJsonFile } from "../files/json-file.ts";
import { checkSecretFile, toJsonText, writeNewFile } from "../files/secret-file.ts";
import { hexOf } from "../genesis/shape.ts";

/** What an organisation keeps secret in order to certify keys. */
export interface IssuerSecrets {
  readonly organisation: string;
  /** The Ed25519 seed of the issuing key. */
  readonly key: Uint8Array;
  /** The secret from which the users' opaque ids follow. It outlives a replacement of the key. */
  readonly userSecret: Uint8Array;
}

const SECRET_BYTES = 32;
const REMEDY = "name a file that `destiny issuers new` wrote, or the issuer.key of `destiny keys`";

const fileShape = z.strictObject({
  format: z.literal(1),
  organisation: z.string("must be a name, which a client's key file lacks"),
  seed: hexOf(SECRET_BYTES),
  userSecret: hexOf(SECRET_BYTES),
});

/**
 * Generates an issuing key into a new file that only its owner can read, and that git ignores. Returns the key's
 * id. With the `userSecret` of an earlier file, the users keep their ids.
 */
export function createIssuerFile(
  path: string,
  organisation: string,
  userSecret: Uint8Array = randomBytes(SECRET_BYTES),
): string {
  const seed = randomBytes(SECRET_BYTES);
  writeNewFile(
    path,
    toJsonText({ format: 1, organisation, seed: toHex(seed), userSecret: toHex(userSecret) }),
    0o600,
  );
  ignoreFile(path);
  return publicKeyOf(seed);
}

/** Throws `ConfigurationError` if the file is missing, invalid, or readable by other users. */
export function readIssuerFile(path: string): IssuerSecrets {
  checkSecretFile(path, REMEDY);
  const { organisation, seed, userSecret } = readJsonFile(path, fileShape, REMEDY);
  return { organisation, key: fromHex(seed), userSecret: fromHex(userSecret) };
}

/**
 * Gives the file a new key. The key is durable in `FILE.next` before `activate` tells the cluster, and stays
 * there if that fails, so one of the two files always has the key in force. `activate` must also resolve if
 * `next` is in force already.
 */
export async function replaceKeyInFile(
  file: string,
  activate: (present: IssuerSecrets, next: IssuerSecrets) => Promise<void>,
): Promise<void> {
  const { organisation, userSecret } = readIssuerFile(file);
  const path = realpathSync(file);
  const draft = `${path}.next`;
  const complete = async (): Promise<void> => {
    const next = readIssuerFile(draft);
    if (next.organisation !== organisation || !isDeepStrictEqual(next.userSecret, userSecret))
      throw new ConfigurationError(`${draft} is the file of another issuer: move it elsewhere`);
    // A gateway's user must still be able to read the file after root has replaced the key.
    const { uid, gid } = statSync(path);
    if (process.getuid?.() === 0) lchownSync(draft, uid, gid);
    syncDirectory(dirname(path));
    await activate(readIssuerFile(path), next);
    if (!isThere(draft) || !isDeepStrictEqual(readIssuerFile(draft), next))
      throw new ConfigurationError(`another process is replacing the key in ${file}: let that one finish`);
    renameDurably(draft, path);
  };
  if (isThere(draft) && statSync(draft).size === 0) rmSync(draft);
  // The key of an interrupted call is replaced in turn, because it may have been stolen with the file.
  if (isThere(draft)) await complete();
  createIssuerFile(draft, organisation, userSecret);
  await complete();
}
