import type { Reader } from "../../wire/reader.ts";
import type { Writer } from "../../wire/writer.ts";

/** The part of the revision log that is stored in the store's header. */
export interface Marks {
  revision: number;
  compacted: number;
  firstChunk: number;
  lastChunk: number;
  /** The size of all chunks. */
  bytes: number;
  /**
   * The index of versions and the directory begin after this revision, and with this chunk. The changes before
   * are unindexed: feature level 4 has stored them.
   */
  indexedAfter: number;
  indexedChunk: number;
  /** The size of the index of versions and of the directory. */
  indexBytes: number;
  /** All changes from this revision on are stored. */
  wholeFrom: number;
  /** The chunks before this one have only changes up to `compacted`, and have `compactedBytes` together. */
  liveChunk: number;
  compactedBytes: number;
  /** The value of `compacted` up to which `liveChunk` has advanced. */
  settled: number;
  /** The units of work that writes have added to the next trimming, so that it keeps up with them. */
  credit: number;
}

/** The marks of a revision log that begins at a revision. */
export function firstMarks(revision: number, compacted: number): Marks {
  return {
    revision,
    compacted,
    firstChunk: 0,
    lastChunk: 0,
    bytes: 0,
    indexedAfter: revision,
    indexedChunk: 0,
    indexBytes: 0,
    wholeFrom: compacted,
    liveChunk: 0,
    compactedBytes: 0,
    settled: 0,
    credit: 0,
  };
}

/** The marks of feature level 4 end with the number and the size of the changes, in 32 bits each. */
const LEVEL_4_REST_BYTES = 8;

/** Reads what {@link writeMarks} has written, or the shorter marks of feature level 4. */
export function readMarks(input: Reader): Marks {
  const marks = firstMarks(input.u48(), input.u48());
  marks.firstChunk = input.u48();
  marks.lastChunk = input.u48();
  if (input.remaining === LEVEL_4_REST_BYTES) {
    input.u32();
    marks.bytes = input.u32();
    marks.indexedChunk = marks.lastChunk + Number(marks.bytes > 0);
    marks.liveChunk = marks.firstChunk;
    return marks;
  }
  marks.bytes = input.u48();
  marks.indexedAfter = input.u48();
  marks.indexedChunk = input.u48();
  marks.indexBytes = input.u48();
  marks.wholeFrom = input.u48();
  marks.liveChunk = input.u48();
  marks.compactedBytes = input.u48();
  marks.settled = input.u48();
  marks.credit = input.u48();
  return marks;
}

export function writeMarks(out: Writer, marks: Marks): Writer {
  out.u48(marks.revision).u48(marks.compacted).u48(marks.firstChunk).u48(marks.lastChunk);
  out.u48(marks.bytes).u48(marks.indexedAfter).u48(marks.indexedChunk).u48(marks.indexBytes);
  out.u48(marks.wholeFrom).u48(marks.liveChunk).u48(marks.compactedBytes);
  return out.u48(marks.settled).u48(marks.credit);
}
