import { closeSync, existsSync, fstatSync, ftruncateSync, openSync } from "node:fs";
import { syncData } from "@destiny/system/files/writing";
import { IN_PLACE, type JobThreads } from "@destiny/system/threads/job-threads";
import { type DiskWatch, UNWATCHED } from "../file/disk-health.ts";
import { prefetchFilePages } from "../file/file-pages.ts";
import { DiskWaits } from "./disk-waits.ts";
import { FreeBlocks } from "./free-blocks.ts";
import {
  BLOCK_BYTES,
  blocksFor,
  blocksOf,
  firstBlockOf,
  kindOf,
  PLACE_STEP,
  SLOT_BYTES,
} from "./node-blocks.ts";
import type { NodeBuffer } from "./node-buffer.ts";
import { PLACES_END } from "./place-group.ts";
import type { PlacedNode } from "./stored-nodes.ts";
import { type NodesToWrite, WRITE_NODES_JOB } from "./write-nodes-job.ts";

/** How {@link NodeFile.write} works. */
interface Writing {
  readonly threads?: JobThreads | undefined;
  readonly health?: DiskWatch | undefined;
}

/**
 * The file that holds the nodes of the state's tree. A block is reused once no node needs it. Each node's
 * location is a number, its place; the caller keeps the mapping from nodes to places.
 */
export class NodeFile {
  readonly path: string;
  readonly waits: DiskWaits = new DiskWaits();
  /** Null if the file was opened read-only and does not exist. */
  readonly fd: number | null;
  readonly #blocks = new FreeBlocks();

  constructor(path: string, readOnly = false) {
    this.path = path;
    const exists = existsSync(path);
    const flags = exists ? "r+" : "wx+";
    this.fd = readOnly && !exists ? null : openSync(path, readOnly ? "r" : flags, 0o600);
  }

  /** Bytes that the file takes up. */
  get bytes(): number {
    return this.#blocks.end * BLOCK_BYTES;
  }

  /** Bytes of new nodes that the file takes without growing. */
  get reusableBytes(): number {
    return this.#blocks.reusable * BLOCK_BYTES;
  }

  /** Whether the file is long enough for all places in use. */
  get isWhole(): boolean {
    return this.bytes === 0 || (this.fd !== null && fstatSync(this.fd).size >= this.bytes);
  }

  /** Asks the operating system to read these places ahead, so that the disk serves them in parallel. */
  prefetch(places: readonly number[]): void {
    if (this.fd === null) return;
    const ranges: { readonly first: number; end: number }[] = [];
    for (const place of Float64Array.from(places).sort()) {
      const first = firstBlockOf(place);
      const end = first + blocksOf(place);
      const last = ranges.at(-1);
      if (last !== undefined && first <= last.end) last.end = end;
      else ranges.push({ first, end });
    }
    for (const { first, end } of ranges)
      prefetchFilePages(this.fd, first * BLOCK_BYTES, (end - first) * BLOCK_BYTES);
  }

  /** Writes nodes and syncs the file. Each node has a reference to its place. */
  async write(buffers: readonly NodeBuffer[], writing: Writing = {}): Promise<PlacedNode[]> {
    const { threads = IN_PLACE, health = UNWATCHED } = writing;
    const writes = buffers.map(async (buffer) => {
      const { placed, nodes } = this.#allocate(buffer);
      await threads.run(WRITE_NODES_JOB, nodes);
      return placed;
    });
    // After a failure too, no job may outlast the file.
    await health.timed(Promise.allSettled(writes));
    const placed = (await Promise.all(writes)).flat();
    await health.timed(syncData(this.fd as number));
    return placed;
  }

  /**
   * Writes nodes in place, without a sync; allowed during a {@link write}. The nodes are durable after
   * the next `write` that starts later.
   */
  writeNow(buffer: NodeBuffer): PlacedNode[] {
    const { placed, nodes } = this.#allocate(buffer);
    WRITE_NODES_JOB.run(nodes);
    return placed;
  }

  /** Drops one reference to a place. No durable record may still name the place for that reference. */
  release(place: number): void {
    const first = firstBlockOf(place);
    for (let block = first; block < first + blocksOf(place); block += 1) this.#blocks.release(block);
  }

  /** Adds one reference to the blocks of a place. */
  occupy(place: number): void {
    const first = firstBlockOf(place);
    for (let block = first; block < first + blocksOf(place); block += 1) this.#blocks.use(block);
  }

  /** Returns the free blocks at the file's end to the file system. The blocks of a running write are in use. */
  shrink(): void {
    this.#blocks.dropFreeEnd();
    if (this.fd !== null && fstatSync(this.fd).size > this.bytes) ftruncateSync(this.fd, this.bytes);
  }

  close(): void {
    if (this.fd !== null) closeSync(this.fd);
  }

  /** Finds free blocks of the file for a buffer's blocks. Those first occur among the nodes in their order. */
  #allocate({ memory, ids, starts, lengths }: NodeBuffer): { placed: PlacedNode[]; nodes: NodesToWrite } {
    const nodes: NodesToWrite = {
      fd: this.fd as number,
      memory,
      ids,
      starts,
      lengths,
      firsts: [],
      counts: [],
    };
    const inFile = new Map<number, number>();
    const placed = ids.map((id, index) => {
      const start = starts[index] as number;
      const offset = start % BLOCK_BYTES;
      const count = blocksFor(lengths[index] as number);
      if (offset === 0) inFile.set(start, this.#addRun(nodes, count));
      const block = inFile.get(start - offset) as number;
      const place = block * PLACE_STEP + (count === 1 ? offset / SLOT_BYTES : kindOf(count));
      this.occupy(place);
      return { id, place };
    });
    return { placed, nodes };
  }

  /** Returns the first of so many consecutive blocks, which remain free until they are occupied. */
  #addRun({ firsts, counts }: NodesToWrite, count: number): number {
    const block = this.#blocks.find(count);
    if (block * PLACE_STEP >= PLACES_END)
      throw new Error("the file of the state has reached its limit of 32 TiB");
    const last = counts.length - 1;
    if (last >= 0 && (firsts[last] as number) + (counts[last] as number) === block)
      (counts[last] as number) += count;
    else {
      firsts.push(block);
      counts.push(count);
    }
    return block;
  }
}
