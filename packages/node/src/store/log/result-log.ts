import { rmSync } from "node:fs";
import type { SequenceNumber } from "@destiny/core/kernel/ids";
import { syncDirectory } from "@destiny/system/files/writing";
import { withAdvice } from "../file/opening-errors.ts";
import { SegmentFile } from "../file/segment-file.ts";
import { decodeRecords, type EntryResults, encodeRecords } from "./result-records.ts";

interface Segment {
  readonly file: SegmentFile;
  lastSeq: SequenceNumber;
}

/** A segment of this size is closed, and is deleted once a checkpoint covers it. */
const SEGMENT_BYTES = 262_144;
const ENTRIES_PER_SLOT = 65_536;

/**
 * The results of the entries that a start may execute again: those after a saved, stable checkpoint. A record
 * that `write` has written survives the process. It is not synced, so a power failure can lose the newest
 * records.
 */
export class ResultLog {
  readonly #dir: string;
  readonly #savedSeq: () => SequenceNumber;
  readonly #earlierResults = new Map<number, EntryResults>();
  #unwritten: EntryResults[] = [];
  #segments: Segment[] = [];
  #nextSegmentNumber = 0;
  #openSegment: Segment | null = null;

  /**
   * Reads the records in the directory of an open store. `savedSeq` gives the slot of that
   * checkpoint, counted from the genesis.
   */
  constructor(dir: string, savedSeq: () => SequenceNumber) {
    this.#dir = dir;
    this.#savedSeq = savedSeq;
    const saved = savedSeq();
    for (const file of SegmentFile.list(dir, "results")) {
      const segment = { file, lastSeq: 0 };
      for (const record of decodeRecords(withAdvice(file.path, () => file.readAll()))) {
        segment.lastSeq = Math.max(segment.lastSeq, record.seq);
        if (record.seq > saved) this.#earlierResults.set(keyOf(record), record);
      }
      this.#segments.push(segment);
      this.#nextSegmentNumber = file.number + 1;
    }
    this.#deleteCoveredSegments();
  }

  /** Whether {@link take} would return a record. */
  has(place: Pick<EntryResults, "seq" | "entry">): boolean {
    return this.#earlierResults.has(keyOf(place));
  }

  /** Removes and returns the newest record that an earlier process wrote for this entry. */
  take(place: Pick<EntryResults, "seq" | "entry">): EntryResults | undefined {
    if (this.#earlierResults.size === 0) return undefined;
    const record = this.#earlierResults.get(keyOf(place));
    this.#earlierResults.delete(keyOf(place));
    return record;
  }

  /**
   * Adds a record, which replaces earlier ones of its entry. The record waits in memory for {@link write}.
   */
  append(record: EntryResults): void {
    this.#unwritten.push(record);
  }

  /** Writes the records that wait. Throws `ConfigurationError` if the disk refuses them. */
  write(): void {
    const records = this.#unwritten;
    if (records.length === 0) return;
    this.#unwritten = [];
    withAdvice(this.#openSegment?.file.path ?? this.#dir, () => {
      this.#openSegment ??= this.#startSegment();
      const open = this.#openSegment;
      open.file.add([encodeRecords(records)]);
      open.file.writeNow();
      for (const { seq } of records) open.lastSeq = Math.max(open.lastSeq, seq);
      if (open.file.bytes < SEGMENT_BYTES) return;
      this.#openSegment = null;
      open.file.close();
      this.#deleteCoveredSegments();
    });
  }

  /** Writes the records that wait, and syncs the open segment. */
  close(): void {
    this.write();
    if (this.#openSegment === null) return;
    const { file } = this.#openSegment;
    this.#openSegment = null;
    try {
      file.syncNow();
    } finally {
      file.close();
    }
  }

  /**
   * Starts a new segment. A process never appends to a segment of an earlier process, because that segment
   * may end in a torn record.
   */
  #startSegment(): Segment {
    const segment = { file: SegmentFile.create(this.#dir, "results", this.#nextSegmentNumber), lastSeq: 0 };
    this.#nextSegmentNumber += 1;
    this.#segments.push(segment);
    return segment;
  }

  #deleteCoveredSegments(): void {
    const saved = this.#savedSeq();
    for (const { file, lastSeq } of this.#segments) if (lastSeq <= saved) rmSync(file.path, { force: true });
    this.#segments = this.#segments.filter(({ lastSeq }) => lastSeq > saved);
  }
}

/** Deletes all records of a stopped replica, so that its next replay is not checked. */
export function discardResults(dir: string): void {
  for (const { path } of SegmentFile.list(dir, "results")) rmSync(path);
  syncDirectory(dir);
}

function keyOf({ seq, entry }: Pick<EntryResults, "seq" | "entry">): number {
  return seq * ENTRIES_PER_SLOT + entry;
}
