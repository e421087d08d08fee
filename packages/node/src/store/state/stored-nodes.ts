// A node is stored whole. Releases up to 0.9.0 also stored pages as differences to a *base*, which is a whole node.
import { Reader } from "@destiny/core/wire/reader";
import { lookAt, type ReadableNodes } from "./node-blocks.ts";

/** Size of the prefix of a difference, which holds the number of the base node. */
const ID_BYTES = 6;

/** A node in the file. */
export interface PlacedNode {
  readonly id: number;
  readonly place: number;
}

/**
 * Returns a copy of a node. `base` is the place of its base, if it is stored as a difference. With `isBrief`, the
 * bytes may be valid only until the next read.
 * @throws DamagedRecordError when the node or its base is damaged
 */
export function readNode(
  file: ReadableNodes,
  { id, place, base }: PlacedNode & { readonly base?: number | undefined },
  isBrief = false,
): Uint8Array {
  const stored = lookAt(file, place, id);
  if (base === undefined) return isBrief ? stored : new Uint8Array(stored);
  // The next read overwrites the difference.
  const difference = Buffer.from(stored);
  return withDifference(
    lookAt(file, base, difference.readUIntBE(0, ID_BYTES)),
    difference.subarray(ID_BYTES),
  );
}

/** A difference alternates between a range of the base, as its start and length, and new bytes after their length. */
function withDifference(base: Uint8Array, difference: Uint8Array): Uint8Array {
  const parts: Uint8Array[] = [];
  const input = new Reader(difference);
  while (input.remaining > 0) {
    const from = input.u16();
    parts.push(base.subarray(from, from + input.u16()));
    parts.push(input.raw(input.u16()));
  }
  return new Uint8Array(Buffer.concat(parts));
}
