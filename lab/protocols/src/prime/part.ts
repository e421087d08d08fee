import type { SequenceNumber } from "@destiny/core/kernel/ids";
import { numbers } from "@destiny/core/wire/fields";
import { type Anchor, readAnchor } from "@destiny/core/wire/peers/anchor";
import { Reader } from "@destiny/core/wire/reader";
import type { Hash } from "@destiny/core/wire/value";
import { Writer } from "@destiny/core/wire/writer";
import type { Numbers } from "./eligibility.ts";

/**
 * Prime's part of the replicated state: the last executed slot and each coordinator's last eligible batch.
 */
export interface PrimePart {
  readonly seq: SequenceNumber;
  readonly eligible: Numbers;
}

export function encodePart({ seq, eligible }: PrimePart): Uint8Array {
  const out = new Writer(10 + 6 * eligible.length).u48(seq);
  numbers.write(eligible, out);
  return out.finish();
}

/** Decodes the result of {@link encodePart}. Throws {@link DecodeError}. */
export function decodePart(part: Uint8Array): PrimePart {
  const input = new Reader(part);
  const seq = input.u48();
  const eligible = numbers.read(input);
  input.end();
  return { seq, eligible };
}

/**
 * The last slot of the agreement that a stable checkpoint (the anchor) covers; null if the anchor is invalid.
 */
export function lowIn(anchor: Anchor, hash: Hash): SequenceNumber | null {
  return readAnchor(anchor, hash, (part) => decodePart(part).seq);
}
