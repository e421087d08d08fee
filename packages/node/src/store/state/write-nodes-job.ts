import { writeAll } from "@destiny/system/files/writing";
import type { Job } from "@destiny/system/threads/job-threads";
import { BLOCK_BYTES, checksumOf, HEAD_BYTES } from "./node-blocks.ts";

/** The nodes of a `NodeBuffer`, and where its blocks belong. Arrays of numbers reach a thread many times faster than objects. */
export interface NodesToWrite {
  readonly fd: number;
  readonly memory: Uint8Array;
  readonly ids: readonly number[];
  readonly starts: readonly number[];
  readonly lengths: readonly number[];
  /** Runs of consecutive blocks in the file, which follow each other in `memory`. */
  readonly firsts: number[];
  readonly counts: number[];
}

/** Gives each node its header, and writes the blocks. */
export const WRITE_NODES_JOB: Job<NodesToWrite, void> = {
  name: "write nodes",
  run(nodes) {
    addHeaders(nodes);
    writeRuns(nodes);
  },
};

function addHeaders({ memory, ids, starts, lengths }: NodesToWrite): void {
  const headers = new DataView(memory.buffer);
  for (const [index, id] of ids.entries()) {
    const start = starts[index] as number;
    const bytes = memory.subarray(start + HEAD_BYTES, start + HEAD_BYTES + (lengths[index] as number));
    headers.setUint32(start, bytes.length, true);
    headers.setUint32(start + 4, checksumOf(id, bytes), true);
  }
}

function writeRuns({ fd, memory, firsts, counts }: NodesToWrite): void {
  let start = 0;
  for (const [run, first] of firsts.entries()) {
    const end = start + (counts[run] as number) * BLOCK_BYTES;
    writeAll(fd, memory.subarray(start, end), first * BLOCK_BYTES);
    start = end;
  }
}
