import type { Digest } from "../../../kernel/ids.ts";
import { Writer } from "../../../wire/writer.ts";

/** The first byte of each kind of entry in `Part.Users`. */
export const UserEntry = {
  Organisation: 1,
  Revocation: 2,
  Key: 3,
  Floor: 4,
  SignedOut: 5,
  SignOutGroup: 6,
} as const;

/** The key of the entry for an organisation's id, a user's id or a certified key. */
export function userEntryKey(kind: (typeof UserEntry)[keyof typeof UserEntry], id: Digest): Uint8Array {
  return new Writer(33).u8(kind).digest(id).finish();
}
