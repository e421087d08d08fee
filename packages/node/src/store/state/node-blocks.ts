// How nodes lie in the blocks of their file.
import { readSync } from "node:fs";
import { crc32 } from "node:zlib";
import { invariant } from "@destiny/core/kernel/invariant";
import { DamagedRecordError } from "@destiny/core/log/log-format";
import type { DiskWaits } from "./disk-waits.ts";

/** The unit of allocation and writing. A page of the state's tree fits in one block with its header. */
export const BLOCK_BYTES = 4_096;
/** Nodes in one block begin at multiples of this. */
export const SLOT_BYTES = 256;
/** Size of the header before each node: the node's length and a checksum over its number and bytes. */
export const HEAD_BYTES = 8;
/**
 * A place (a node's location) is `block * PLACE_STEP + kind`. A kind below `MULTI_BLOCK` is the slot within
 * the block; a larger kind is `MULTI_BLOCK` plus the number of blocks of a multi-block node.
 */
export const PLACE_STEP = 256;
const MULTI_BLOCK = 16;
/**
 * Beyond this many blocks, a kind counts groups of blocks, so that a page of 2 MiB has a kind. Version 0.4.0
 * wrote at most 129 blocks for a node.
 */
const SINGLE_BLOCKS_MAX = 140;
const GROUP_BLOCKS = 4;

/** Holds the first block of the node read last. A plain Uint8Array is faster to read than a Buffer. */
const FIRST_BLOCK = new Uint8Array(BLOCK_BYTES);
const FIRST_BLOCK_VIEW = new DataView(FIRST_BLOCK.buffer);

/** An open file of nodes. `fd` is null if the file was opened read-only and does not exist. */
export interface ReadableNodes {
  readonly fd: number | null;
  readonly waits?: DiskWaits;
}

/**
 * The node at a place. The bytes are valid only until the next call.
 * @throws DamagedRecordError when the length or the checksum does not match the node `id`
 */
export function lookAt({ fd, waits }: ReadableNodes, place: number, id: number): Uint8Array {
  if (fd === null) throw damagedNodeError(id);
  const kind = place % PLACE_STEP;
  const start = kind < MULTI_BLOCK ? kind * SLOT_BYTES : 0;
  const from = firstBlockOf(place) * BLOCK_BYTES + start;
  const begunAt = waits?.now() ?? 0;
  const found = readSync(fd, FIRST_BLOCK, 0, BLOCK_BYTES - start, from);
  waits?.onRead(begunAt);

  const length = found < HEAD_BYTES ? 0 : FIRST_BLOCK_VIEW.getUint32(0, true);
  const end = HEAD_BYTES + length;
  if (length === 0 || end > blocksOf(place) * BLOCK_BYTES - start) throw damagedNodeError(id);
  let bytes = FIRST_BLOCK.subarray(HEAD_BYTES, Math.min(end, found));
  if (end > found) {
    const whole = new Uint8Array(length);
    whole.set(bytes);
    readSync(fd, whole, bytes.length, end - found, from + found);
    bytes = whole;
  }
  if (checksumOf(id, bytes) !== FIRST_BLOCK_VIEW.getUint32(4, true)) throw damagedNodeError(id);
  return bytes;
}

/** The number of blocks that a node takes if it begins a block. */
export function blocksFor(length: number): number {
  const blocks = Math.ceil((HEAD_BYTES + length) / BLOCK_BYTES);
  return blocks <= SINGLE_BLOCKS_MAX ? blocks : Math.ceil(blocks / GROUP_BLOCKS) * GROUP_BLOCKS;
}

/** The node's number is the checksum's seed, so the sound block of another node does not pass. */
export function checksumOf(id: number, bytes: Uint8Array): number {
  return crc32(bytes, id >>> 0);
}

export function firstBlockOf(place: number): number {
  return Math.floor(place / PLACE_STEP);
}

/** Number of blocks that a place spans. */
export function blocksOf(place: number): number {
  const count = Math.max(1, (place % PLACE_STEP) - MULTI_BLOCK);
  return count <= SINGLE_BLOCKS_MAX ? count : SINGLE_BLOCKS_MAX + (count - SINGLE_BLOCKS_MAX) * GROUP_BLOCKS;
}

/** The kind of a place that spans several blocks. */
export function kindOf(blocks: number): number {
  const single = Math.min(blocks, SINGLE_BLOCKS_MAX);
  const kind = MULTI_BLOCK + single + (blocks - single) / GROUP_BLOCKS;
  invariant(kind < PLACE_STEP, "a node must fit into a place");
  return kind;
}

function damagedNodeError(id: number): DamagedRecordError {
  return new DamagedRecordError(
    `Node ${id} of the state's tree is damaged: its checksum does not match.`,
    null,
  );
}
