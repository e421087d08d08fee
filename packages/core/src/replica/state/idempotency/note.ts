// A note is a record that colleagues share, and that only its first writer sets (packages/cli/src/import/README.md).
import { OperationKind } from "../../../service/interface/operation.ts";
import { DecodeError, Reader } from "../../../wire/reader.ts";
import { decodeUtf8, encodeUtf8 } from "../../../wire/utf8.ts";
import { Writer } from "../../../wire/writer.ts";
import { KEY_LIMITS } from "../retention/key-limits.ts";
import { KEY_DIGEST_BYTES } from "./keyed-command.ts";

/** In this byte a keyed command counts its former identities, so a level without notes finds a note malformed. */
const NOTE_TAG = 64;

/** Asks for the note under a key, after setting it if there is none. */
export interface NoteOperation {
  readonly key: Uint8Array;
  /** A user shares the note with those users of the organisation who have one of these roles. */
  readonly roles: readonly string[];
  /** Empty to read only. */
  readonly content: Uint8Array;
}

/** Whether the operation reads or sets a note. */
export function isNote(operation: Uint8Array): boolean {
  return operation[0] === OperationKind.Keyed && operation[1 + KEY_DIGEST_BYTES] === NOTE_TAG;
}

/** Encodes an operation of the kind `Keyed`. */
export function encodeNote({ key, roles, content }: NoteOperation): Uint8Array {
  const out = new Writer(64 + content.length).u8(OperationKind.Keyed).raw(key).u8(NOTE_TAG).u8(roles.length);
  for (const role of roles.map((each) => encodeUtf8(each))) out.u8(role.length).raw(role);
  return out.raw(content).finish();
}

/** Decodes an operation for which {@link isNote} holds. Throws {@link DecodeError}. */
export function decodeNote(operation: Uint8Array): NoteOperation {
  if (operation.length > KEY_LIMITS.noteBytesMax) throw new DecodeError("a note that is too long");
  const input = new Reader(operation.subarray(2 + KEY_DIGEST_BYTES));
  const roles = Array.from({ length: input.u8() }, () => decodeUtf8(input.raw(input.u8())));
  return { key: operation.subarray(1, 1 + KEY_DIGEST_BYTES), roles, content: input.raw(input.remaining) };
}
