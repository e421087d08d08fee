import type { SealingKey } from "@destiny/client/cluster-description";
import { isUsableRecipient } from "@destiny/client/keys/age-keys";
import { newestKeyIn } from "@destiny/node/configuration/sealing-file";
import { readName } from "@destiny/node/genesis/client-names";
import { recipientShape } from "@destiny/node/genesis/shape";
import { isThere, readText } from "@destiny/system/files/read-text";
import { UsageError } from "../output/failure.ts";

/** The forms in which an argument names a sealing key, for the help. */
export const SEALING_FORMS =
  "NAME=KEY as destiny sealing-keys show prints it, a file with that line, or the secret file";

/** Reads an argument in the {@link SEALING_FORMS}. No error quotes a text that may be a secret. */
export async function readSealingKey(word: string): Promise<SealingKey> {
  const isFile = isThere(word);
  const text = isFile ? readText(word, `give ${SEALING_FORMS}`) : word;
  if (isFile && text.includes("AGE-SECRET-KEY-")) return newestKeyIn(word);
  const place = isFile ? word : "an argument, which is no file,";
  const [, name, recipient = ""] = /^(.*)=\s*(\S+)$/.exec(text.trim()) ?? [];
  if (name === undefined || !recipientShape.safeParse(recipient).success)
    throw new UsageError(`${place} is not NAME=age1…: destiny sealing-keys show FILE prints that line`);
  if (!(await isUsableRecipient(recipient)))
    throw new UsageError(`the key ${recipient} is damaged: copy it again`);
  return { organisation: readName(name, place), recipient };
}
