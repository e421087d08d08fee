import { DamagedRecordError } from "@destiny/core/log/log-format";
import { differenceOf, withDifference } from "@destiny/core/state-tree/page-difference";
import type { NewNode, NodeFile } from "./node-file.ts";
import type { PlacedNode } from "./node-places.ts";

/** Size of the prefix of a difference, which holds the number of the base node. */
const ID_BYTES = 6;
/**
 * A page with a larger difference is stored whole. Typically three of four successive versions are
 * differences.
 */
const DIFFERENCE_BYTES_MAX = 1_784;
/** Longest node that fits in one block. Longer nodes are always stored whole. */
const PAGE_BYTES_MAX = 4_088;
const BRIEF_PAGE = new Uint8Array(PAGE_BYTES_MAX);

/** A node as it is stored: whole, or as a difference to a base node that is stored whole. */
export interface StoredNode extends NewNode {
  /** The place of the base node, if this node is a difference. */
  readonly base?: number | undefined;
}

/**
 * Returns a copy of a node, applying its difference to its base if it has one. With `isBrief`, the bytes are
 * valid only until the next read.
 * @throws DamagedRecordError when the node or its base is damaged
 */
export function readNode(file: NodeFile, { id, place, base }: PlacedNode, isBrief: boolean): Uint8Array {
  if (base === undefined) return isBrief ? file.look(place, id) : file.read(place, id);
  // Copy the difference, because the next `look` overwrites it. `Buffer.from` uses Node's pool, which is
  // cheap.
  const bytes = Buffer.from(file.look(place, id));
  return withDifference(
    file.look(base, baseIdIn(bytes)),
    bytes.subarray(ID_BYTES),
    isBrief ? BRIEF_PAGE : undefined,
  );
}

/** Encodes a node as a difference to `former`, or to its base, if that at least halves the node's size. */
export function shorten(file: NodeFile, node: NewNode, former: PlacedNode): StoredNode {
  const { id, bytes } = node;
  const base = former.base ?? former.place;
  if (bytes.length > PAGE_BYTES_MAX || !file.isBase(base)) return node;
  try {
    const other = former.base === undefined ? former.id : baseIdIn(file.look(former.place, former.id));
    const difference = differenceOf(file.look(base, other), bytes, DIFFERENCE_BYTES_MAX - ID_BYTES);
    if (difference === null || 2 * difference.length > bytes.length) return node;
    const head = Buffer.alloc(ID_BYTES);
    head.writeUIntBE(other, 0, ID_BYTES);
    return { id, bytes: Buffer.concat([head, difference]), base };
  } catch (error) {
    // A damaged base is reported when it is itself read; this node is stored whole.
    if (error instanceof DamagedRecordError) return node;
    throw error;
  }
}

function baseIdIn(bytes: Uint8Array): number {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).readUIntBE(0, ID_BYTES);
}
