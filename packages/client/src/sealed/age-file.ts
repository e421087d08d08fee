// A sealed value is a file in the format age (https://age-encryption.org/v1) with one further stanza, which holds
// the label. Other implementations skip that stanza, and the header's MAC covers it.
import {
  isLabel,
  LABEL_STANZA,
  type PublicKeys,
  SEALED_LIMITS,
  type SealedLabel,
  textOfLabel,
} from "@destiny/core/service/values/declared/sealed-value";
import { decodeUtf8, encodeUtf8 } from "@destiny/core/wire/utf8";
import type { Decrypter, Encrypter, Stanza } from "age-encryption";
import { loadAge } from "./age-library.ts";
import { SealedError } from "./sealed-error.ts";

/** The size of the key of one file. */
export const FILE_KEY_BYTES = 16;

/** With this label in base64 and a stanza for each reader, a header stays within its limit. */
const LABEL_BYTES_MAX = 9_000;
/** The last line of a header begins so, and has a MAC of 43 characters. */
const MAC_LINE = "\n--- ";
const MAC_LINE_BYTES = MAC_LINE.length + 44;

/** Throws unless a writer's label has the right form and size. */
export function checkedLabel(label: SealedLabel): SealedLabel {
  if (isLabel(label) && encodeUtf8(textOfLabel(label)).length <= LABEL_BYTES_MAX) return label;
  const { entryLengthMax, readersMax } = SEALED_LIMITS;
  throw new SealedError(
    "invalid",
    `entry must be a text of up to ${entryLengthMax} characters, and readers a list of 1 to ${readersMax} objects such as { organisation: "acme", role: "buyer" }`,
  );
}

/** Encrypts for the readers of a label. */
export async function encrypterFor(label: SealedLabel, keys: PublicKeys): Promise<Encrypter> {
  const body = encodeUtf8(textOfLabel(checkedLabel(label)));
  const age = await loadAge();
  const encrypter = new age.Encrypter();
  encrypter.addRecipient({ wrapFileKey: () => [new age.Stanza([LABEL_STANZA], body)] });
  for (const organisation of organisationsOf(label)) {
    const key = keys.get(organisation);
    if (key === undefined) {
      const others =
        keys.size === 0 ? "No organisation has one" : `These have one: ${[...keys.keys()].join(", ")}`;
      throw new SealedError("no-key", `the organisation ${organisation} has no sealing key. ${others}`);
    }
    encrypter.addRecipient(key);
  }
  return encrypter;
}

/** Decrypts a file only if it has this label, and a MAC by this key. */
export async function decrypterFor(label: SealedLabel, fileKey: Uint8Array): Promise<Decrypter> {
  const decrypter = new (await loadAge()).Decrypter();
  decrypter.addIdentity({
    unwrapFileKey: (stanzas: Stanza[]) =>
      textOfLabel(labelIn(stanzas)) === textOfLabel(label) ? fileKey : null,
  });
  return decrypter;
}

/** The label of a header, not yet authenticated. Throws unless it comes first, before at most one stanza a reader. */
export function labelIn([first, ...others]: readonly Stanza[]): SealedLabel {
  const label: unknown = first?.args[0] === LABEL_STANZA ? JSON.parse(decodeUtf8(first.body)) : undefined;
  if (isLabel(label) && others.length <= label.readers.length) return label;
  throw new SealedError("invalid", "the file has no label");
}

/** The stanzas that an organisation must try. They follow the label in the order of its readers. */
export function stanzasFor(
  organisation: string | undefined,
  label: SealedLabel,
  stanzas: Stanza[],
): Stanza[] {
  if (organisation === undefined) return stanzas;
  const at = 1 + organisationsOf(label).indexOf(organisation);
  return stanzas.slice(at, at + 1);
}

function organisationsOf({ readers }: SealedLabel): string[] {
  return [...new Set(readers.map(({ organisation }) => organisation))];
}

/** The header with which these bytes begin; undefined if none ends within them and within the limit. */
export function headerOf(bytes: Uint8Array): Uint8Array | undefined {
  const start = Buffer.from(bytes.subarray(0, SEALED_LIMITS.headerBytesMax));
  const at = start.indexOf(MAC_LINE);
  return at < 0 || at + MAC_LINE_BYTES > start.length ? undefined : bytes.subarray(0, at + MAC_LINE_BYTES);
}

/** The error for a file that does not open with its label. */
export function damaged({ name }: SealedLabel): SealedError {
  return new SealedError(
    "invalid",
    `the sealed ${name} does not open: it is damaged, has a changed label, or was sealed with another key`,
  );
}
