import { KEY_BYTES_MAX } from "../service/storage/entries.ts";
import { Reader } from "../wire/reader.ts";
import { readList } from "./bytes.ts";
import { readListed } from "./results.ts";

/** The indexes of the store's two revisions. */
export const RevisionKind = { Store: 0, Etcd: 1 } as const;

const REVISION_BYTES = 6;
/** The tag of a transaction among the results of etcd's steps. */
const NESTED_TAG = 3;

/** Overwrites the present revision wherever the encoded result of a transaction that only reads names it. */
export function setRevision(result: Uint8Array, kind: number, revision: number): void {
  if (kind === RevisionKind.Store) return writeAt(result, 1, revision);
  writeAt(result, 0, revision);
  const input = new Reader(result.subarray(REVISION_BYTES + 1));
  // The steps of nested transactions follow each other, so one count covers them all.
  for (let left = readStepCount(input); left > 0; left -= 1) {
    if (input.u8() === NESTED_TAG) left += readStepCount(input);
    else {
      writeAt(result, result.length - input.remaining, revision);
      if (left > 1) skipRange(input);
    }
  }
}

function readStepCount(input: Reader): number {
  input.flag();
  return input.u32();
}

function skipRange(input: Reader): void {
  input.u48();
  input.u32();
  readList(input, readListed);
  if (input.flag()) input.skipBytes(KEY_BYTES_MAX);
}

function writeAt(bytes: Uint8Array, offset: number, revision: number): void {
  for (let i = 0, rest = revision; i < REVISION_BYTES; i += 1, rest = Math.floor(rest / 256))
    bytes[offset + i] = rest % 256;
}
