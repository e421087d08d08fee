import { readExposedClientId } from "@destiny/node/configuration/key-files";
import { collectNames, readName } from "@destiny/node/genesis/client-names";
import {
  checkId,
  type NamedClients,
  readClientsFile,
  readNamedClients,
} from "@destiny/operator/init/clients-file";
import { isThere, readText } from "@destiny/system/files/read-text";
import { UsageError } from "../output/failure.ts";
import { note } from "../output/print.ts";
import { printable } from "../output/user-text.ts";

/**
 * Reads clients from arguments, each a key file, a file of ids, or ids with commas or spaces between them.
 * Returns each id once. `onLabels` is told of each file whose names are ignored.
 */
export function readClientIds(words: readonly string[], onLabels?: (file: string) => void): string[] {
  return [...new Set(words.flatMap((word) => idsIn(word, onLabels)))];
}

/** Reads clients with the one name `as`, or with `named` from lists that have a name beside each id. */
export function readClients(
  words: readonly string[],
  { as, named }: { readonly as?: string; readonly named?: true },
): NamedClients {
  if (!named) {
    const clients = readClientIds(words);
    return {
      clients,
      names: collectNames(as === undefined ? [] : clients.map((id) => [id, readName(as, "--as")])),
    };
  }
  if (!words.every((word) => isThere(word)))
    throw new UsageError(
      "with --named, each argument must be a file of ids and names: name a single key with --as NAME",
    );
  const lists = words.map((path) => readNamedClients(path, note));
  return {
    clients: [...new Set(lists.flatMap(({ clients }) => clients))],
    names: collectNames(lists.flatMap(({ names }) => Object.entries(names))),
  };
}

function idsIn(word: string, onLabels?: (file: string) => void): string[] {
  const ids = word.split(/[\s,;]+/).filter((id) => id !== "");
  if (ids.length > 0 && ids.every((id) => /^(0x)?[0-9a-f]{64}$/i.test(id)))
    return ids.map((id) => checkId(id, `the argument ${id}`));
  if (word === "" || !isThere(word)) {
    throw new UsageError(
      `${printable(JSON.stringify(word))} is neither a file nor an id of 64 hexadecimal digits: destiny key show FILE prints the id of a key`,
    );
  }
  const isKey = /seed"\s*:/i.test(readText(word, "name a key file, or a file of ids"));
  return isKey
    ? [readExposedClientId(word)]
    : readClientsFile(word, note, onLabels && (() => onLabels(word)));
}
