import { decodeJson, type Json } from "@destiny/core/service/values/canonical-json";
import {
  describeReaders,
  grantNameOf,
  type PublicKeys,
  paddedBytes,
  SEALED_LIMITS,
  type Sealed,
  type SealedGrant,
  type SealedLabel,
  textOfLabel,
} from "@destiny/core/service/values/declared/sealed-value";
import { encodeData } from "@destiny/core/service/values/plain-data";
import { fromHex, toHex } from "@destiny/core/wire/hex";
import { damaged, decrypterFor, encrypterFor, FILE_KEY_BYTES, headerOf } from "./age-file.ts";
import type { KeyAnswer, KeyOpener } from "./key-opener.ts";
import { SealedError } from "./sealed-error.ts";

const SPACE = 0x20;

/** Encrypts plain data for the readers of a label. Throws a TypeError for what is no plain data. */
export async function sealValue(
  content: unknown,
  label: SealedLabel,
  keys: PublicKeys,
): Promise<SealedGrant> {
  const json = encodeData(content, ["content"]);
  if (json.length > SEALED_LIMITS.contentBytesMax)
    throw new SealedError(
      "invalid",
      `the ${label.name} has ${json.length} bytes, and a sealed value may have ${SEALED_LIMITS.contentBytesMax}: use a sealed attachment`,
    );
  const padded = new Uint8Array(paddedBytes(json.length)).fill(SPACE);
  padded.set(json);
  const file = await (await encrypterFor(label, keys)).encrypt(padded);
  return { ...JSON.parse(textOfLabel(label)), sealed: Buffer.from(file).toString("base64") };
}

/** Seals a file key for further readers. The label has the name and the entry of the value. */
export function sealGrant(fileKey: Uint8Array, label: SealedLabel, keys: PublicKeys): Promise<SealedGrant> {
  return sealValue(toHex(fileKey), { ...label, name: grantNameOf(label.name) }, keys);
}

/**
 * Opens a value for one of its first or added readers. The content is whatever JSON the writer has chosen.
 * Rejects with a {@link SealedError}, or with the opener's error.
 */
export async function openValue(
  value: Sealed,
  opener: KeyOpener,
): Promise<{ content: Json; fileKey: Uint8Array }> {
  const fileKey = await fileKeyOf(value, headerOf(fileOf(value)), opener);
  return { content: await contentOf(value, fileKey), fileKey };
}

/** Decrypts a value with its file key. The header's MAC fits only one key, so a value has only one content. */
export async function contentOf(value: Sealed, fileKey: Uint8Array): Promise<Json> {
  const decrypter = await decrypterFor(value, fileKey);
  try {
    return decodeJson(await decrypter.decrypt(fileOf(value)));
  } catch {
    throw damaged(value);
  }
}

/** The key of a file, from its header or from one of its grants. A bad grant does not hide a good one. */
export async function fileKeyOf(
  label: SealedLabel & Pick<Sealed, "added">,
  header: Uint8Array | undefined,
  opener: KeyOpener,
): Promise<Uint8Array> {
  if (header === undefined) throw damaged(label);
  const { organisation } = opener;
  const isNamed =
    organisation === undefined || label.readers.some((each) => each.organisation === organisation);
  const answers = isNamed ? [...(await opener.fileKeys([header]))] : [];
  for (const grant of label.added ?? [])
    if (typeof answers.at(-1) !== "object") answers.push(await grantedKey(label, header, grant, opener));
  const last = answers.at(-1);
  if (typeof last === "object") return last;
  if (answers.includes("outdated"))
    throw new SealedError(
      "outdated",
      `the sealed ${label.name} does not open, and the sealing key is outdated: give this program or its gateway the organisation's newest sealing.key`,
    );
  if (answers.includes("invalid")) throw damaged(label);
  const readers = [label, ...(label.added ?? [])].flatMap((each) => each.readers);
  throw new SealedError("forbidden", `the ${label.name} is sealed for ${describeReaders(readers)}`);
}

async function grantedKey(
  label: SealedLabel,
  header: Uint8Array,
  grant: SealedGrant,
  opener: KeyOpener,
): Promise<KeyAnswer> {
  try {
    const decrypter = await decrypterFor(label, parseFileKey((await openValue(grant, opener)).content));
    return await decrypter.decryptHeader(header).catch(() => "invalid" as const);
  } catch (error) {
    if (error instanceof SealedError && error.reason !== "no-key") return error.reason;
    throw error;
  }
}

/** Reads a file key in hexadecimal. */
export function parseFileKey(text: unknown): Uint8Array {
  if (typeof text === "string" && text.length === 2 * FILE_KEY_BYTES && /^[0-9a-f]*$/.test(text))
    return fromHex(text);
  throw new SealedError("invalid", `a file key has ${2 * FILE_KEY_BYTES} hexadecimal digits`);
}

/** Decoders differ in what they make of invalid base64, by which a writer could give two readers different files. */
function fileOf(value: Sealed): Uint8Array {
  const file = Buffer.from(value.sealed, "base64");
  if (file.toString("base64") !== value.sealed) throw damaged(value);
  return new Uint8Array(file);
}
