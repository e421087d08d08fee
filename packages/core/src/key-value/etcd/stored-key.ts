// No stored key has the byte 0xff, which begins the store's own entries and ends its prefixes. A key of etcd's API is therefore stored
// with fe 00 for fe, and fe 01 for ff. This keeps the order and the prefixes of keys, and changes no key in UTF-8.

import { RESERVED } from "../../service/storage/entries.ts";
import { DecodeError } from "../../wire/reader.ts";

const ESCAPE = 0xfe;

/** The stored form of a client's key, or of a bound of a range. */
export function toStoredKey(key: Uint8Array): Uint8Array {
  if (!(key.includes(ESCAPE) || key.includes(RESERVED))) return key;
  return Uint8Array.from([...key].flatMap((byte) => (byte < ESCAPE ? byte : [ESCAPE, byte - ESCAPE])));
}

/** The client's form of a stored key. */
export function fromStoredKey(stored: Uint8Array): Uint8Array {
  if (!stored.includes(ESCAPE)) return stored;
  return stored
    .map((byte, at) => (byte === ESCAPE ? ESCAPE + (stored[at + 1] as number) : byte))
    .filter((_, at) => stored[at - 1] !== ESCAPE);
}

/** Throws {@link DecodeError} unless the bytes are the stored form of a key. */
export function checkStoredKey(stored: Uint8Array): void {
  for (let at = 0; at < stored.length; at += 1) {
    if (stored[at] === RESERVED || (stored[at] === ESCAPE && stored[at + 1] !== 0 && stored[at + 1] !== 1))
      throw new DecodeError("a key that is not escaped");
  }
}
