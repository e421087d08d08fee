import { differenceOf, withDifference } from "@destiny/core/state-tree/page-difference";
import type { NewNode, NodeFile } from "./node-file.ts";
import type { PlacedNode } from "./node-places.ts";
import { DamagedRecordError } from "./store-errors.ts";

/** Before a difference: the number of the other node. */
const ID_BYTES = 6;
/** With more a page is stored whole: of four changes in one page, one after the other, three are differences. */
const DIFFERENCE_BYTES_MAX = 1_784;
/** Longer nodes have several blocks. */
const PAGE_BYTES_MAX = 4_088;

/** A node as the file has it: whole, or as a difference to one that is. */
export interface StoredNode extends NewNode {
  /** Where the other node is. */
  readonly base?: number | undefined;
}

/**
 * A copy of a node.
 * @throws DamagedRecordError when it is not what was written
 */
export function readNode(file: NodeFile, { id, place, base }: PlacedNode): Uint8Array {
  if (base === undefined) return file.read(place, id);
  const bytes = Buffer.from(file.look(place, id)); // From Node's pool: it is needed for a moment only.
  return withDifference(file.look(base, baseIn(bytes)), bytes.subarray(ID_BYTES));
}

/** A node as it is best stored, if the file has a former one that is much like it. */
export function shorten(file: NodeFile, node: NewNode, former: PlacedNode): StoredNode {
  const { id, bytes } = node;
  const base = former.base ?? former.place;
  if (bytes.length > PAGE_BYTES_MAX || !file.isBase(base)) return node;
  try {
    const other = former.base === undefined ? former.id : baseIn(file.look(former.place, former.id));
    const difference = differenceOf(file.look(base, other), bytes, DIFFERENCE_BYTES_MAX - ID_BYTES);
    if (difference === null || 2 * difference.length > bytes.length) return node;
    const head = Buffer.alloc(ID_BYTES);
    head.writeUIntBE(other, 0, ID_BYTES);
    return { id, bytes: Buffer.concat([head, difference]), base };
  } catch (error) {
    if (error instanceof DamagedRecordError) return node; // Whoever needs the other one will hear of it.
    throw error;
  }
}

function baseIn(bytes: Uint8Array): number {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).readUIntBE(0, ID_BYTES);
}
