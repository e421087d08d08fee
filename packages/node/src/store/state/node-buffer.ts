import { PAGE_BYTES_LIMIT } from "@destiny/core/state-tree/node";
import { copyToShared } from "@destiny/system/threads/shared-memory";
import { discardMemory } from "../file/file-pages.ts";
import { BLOCK_BYTES, blocksFor, HEAD_BYTES, SLOT_BYTES } from "./node-blocks.ts";
import { SpareMemory } from "./spare-memory.ts";
import { PIECE_BYTES } from "./write-pace.ts";

/** A buffer is also full when its blocks take so much, as those of many tiny nodes do. */
const SPACE_BYTES = 2 * PIECE_BYTES;
/** Room for a full buffer with the longest node as its last. Only used bytes take memory. */
const SHARED_BYTES = SPACE_BYTES + blocksFor(PAGE_BYTES_LIMIT) * BLOCK_BYTES;
const SLOTS = BLOCK_BYTES / SLOT_BYTES;

/** The node table's limits bound the number of these arrays. */
const spare = new SpareMemory(SHARED_BYTES, discardMemory);

/**
 * Copies of nodes that wait for the disk, arranged in blocks as they will be written, in memory that jobs can read.
 * The arrays have an item for each node.
 */
export class NodeBuffer {
  /** It has held only nodes, which matters because the gaps between nodes are written too. */
  readonly memory: Uint8Array = spare.take();
  /** Ascending. */
  readonly ids: number[] = [];
  /** Where the headers begin, which the job that writes the blocks fills in. */
  readonly starts: number[] = [];
  readonly lengths: number[] = [];
  /** The sum of the lengths. */
  bytes = 0;
  #end = 0;
  /** The starts of the unused rests of blocks, by the number of their slots. */
  readonly #rests: number[][] = Array.from({ length: SLOTS }, () => []);

  get isFull(): boolean {
    return this.bytes >= PIECE_BYTES || this.#end >= SPACE_BYTES;
  }

  /** The buffer must not be full. */
  add(id: number, bytes: Uint8Array): void {
    const start = this.#findRoom(bytes.length);
    copyToShared(this.memory, start + HEAD_BYTES, bytes);
    this.ids.push(id);
    this.starts.push(start);
    this.lengths.push(bytes.length);
    this.bytes += bytes.length;
  }

  has(id: number): boolean {
    return id >= (this.ids[0] as number) && id <= (this.ids.at(-1) as number) && this.ids.includes(id);
  }

  /** A copy of a node that the buffer has. */
  read(id: number): Uint8Array {
    const index = this.ids.indexOf(id);
    const start = (this.starts[index] as number) + HEAD_BYTES;
    return new Uint8Array(this.memory.subarray(start, start + (this.lengths[index] as number)));
  }

  /** The buffer must not be used afterwards, and no job may still use its memory. */
  release(): void {
    spare.giveBack(this.memory);
  }

  /** Takes the shortest rest of a block that holds a node, or else new blocks. */
  #findRoom(length: number): number {
    const slots = Math.ceil((HEAD_BYTES + length) / SLOT_BYTES);
    let free = slots;
    while (free < SLOTS && this.#rests[free]?.length === 0) free += 1;
    const start = free < SLOTS ? (this.#rests[free]?.pop() as number) : this.#end;
    if (free >= SLOTS) this.#end += blocksFor(length) * BLOCK_BYTES;
    if (free > slots) this.#rests[free - slots]?.push(start + slots * SLOT_BYTES);
    return start;
  }
}

/** Copies a node into the last buffer, or into a new one if that is full. */
export function appendNode(buffers: NodeBuffer[], id: number, bytes: Uint8Array): void {
  if (buffers.at(-1)?.isFull !== false) buffers.push(new NodeBuffer());
  (buffers.at(-1) as NodeBuffer).add(id, bytes);
}
