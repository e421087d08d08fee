import { closeSync, openSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Digest } from "@destiny/core/kernel/ids";
import { pooledBytes } from "@destiny/core/wire/pooled-bytes";
import { renameDurably } from "@destiny/system/files/replace-file";
import { FILL_BYTES, syncDirectory, syncNow, writeAll } from "@destiny/system/files/writing";
import type { Binding } from "../counters/binding.ts";
import type { CounterEntry } from "../counters/request.ts";
import type { ThreshSignState } from "../counters/threshsign.ts";
import {
  encodeHeader,
  encodeKept,
  encodeRecord,
  HEADER_BYTES,
  type JournalHeader,
  RECORD_BYTES,
  type RecordPlace,
  slotsOfKept,
} from "./journal-record.ts";
import { scanJournal } from "./journal-scan.ts";
import { type KeptRecord, KeptRecords } from "./kept-records.ts";
import { FileGuard, type JournalMark, type RollbackGuard } from "./rollback-guard.ts";
import { SpareFile } from "./spare-file.ts";

/** Default number of slots in a journal file beyond its initial snapshot: 8 MiB. */
const RECORDS_PER_FILE = 65_536;
/** The same for the file that a rewrite begins: 1 MiB. */
const RECORDS_AFTER_REWRITE = 8_192;

/** The journal, in a signer's folder. */
export const JOURNAL_FILE = "journal";
const SPARE_FILE = "journal.spare";
/** The rollback guard, in a signer's folder. */
export const GUARD_FILE = "anchor";

/** The journaled state. The journal replays entries into it at start, and exports it for each new file. */
export interface Journaled {
  replay(entry: CounterEntry): void;
  /** Is called before the first `replay`, if the journal has a binding. */
  advance?(binding: Binding): unknown;
  exportState(): ThreshSignState;
}

/** Where and for whom a journal is kept. */
export interface JournalOptions {
  /** The signer's directory. */
  readonly directory: string;
  /** Digest over the identity whose counters these are. */
  readonly owner: Digest;
  /** The rollback guard. Defaults to the file `anchor` in the signer's directory. */
  readonly guard?: RollbackGuard;
  /** {@link RECORDS_PER_FILE} if absent. */
  readonly recordsPerFile?: number;
}

/**
 * The durable state of a trusted subsystem: an append-only file of fixed-size records. Space is preallocated
 * and zeroed, so that committing a group costs one `fdatasync` and no metadata update. At every start, and
 * when the file is full, a new file replaces the old one. The new file begins with a snapshot of the state
 * (the summary) and has the next epoch, which is then recorded in the guard.
 */
export class Journal {
  readonly #directory: string;
  readonly #owner: Digest;
  readonly #guard: RollbackGuard;
  readonly #recordsPerFile: number;
  readonly #counters: Journaled;
  readonly #kept: KeptRecords;
  /** The last durable position of the journal, as recorded in the guard. */
  #mark: JournalMark = { epoch: 0, records: 0 };
  #epoch = 0;
  #file = -1;
  #records = 0;
  #capacity = 0;
  /** The next file, made while this one fills. */
  #spare: SpareFile | null = null;

  private constructor(options: JournalOptions, guard: RollbackGuard, counters: Journaled, kept: KeptRecords) {
    this.#directory = options.directory;
    this.#owner = options.owner;
    this.#guard = guard;
    this.#recordsPerFile = options.recordsPerFile ?? RECORDS_PER_FILE;
    this.#counters = counters;
    this.#kept = kept;
  }

  /** Starts the journal and the guard of a new signer; throws if there is a guard. */
  static create(directory: string, owner: Digest): void {
    FileGuard.create(join(directory, GUARD_FILE), { epoch: 1, records: 0 });
    const head = new Uint8Array(HEADER_BYTES);
    head.set(encodeHeader({ epoch: 1, owner, snapshot: 0 }));
    closeSync(replaceFile(directory, head));
  }

  /**
   * Replays the journal into `counters` and `kept`, and starts a new file. Throws `ConfigurationError` if the
   * journal or the guard is missing, damaged, or older than the guard knows: a signer that forgot may sign
   * again what it must not.
   */
  static open(options: JournalOptions, counters: Journaled, kept: KeptRecords = new KeptRecords()): Journal {
    const guard = options.guard ?? FileGuard.open(join(options.directory, GUARD_FILE));
    const journal = new Journal(options, guard, counters, kept);
    // Acquire the guard before reading. The previous holder can then release no more certificates, so the
    // journal read below covers every released certificate.
    guard.acquire();
    journal.#mark = guard.read();
    const found = scanJournal(readJournal(options.directory), options.owner, journal.#mark);
    const { header, entries } = found;
    if (header.binding !== undefined) counters.advance?.(header.binding);
    for (const entry of entries) counters.replay(entry);
    kept.restore(found.kept);
    journal.#confirmFile(header);
    journal.#startFile();
    return journal;
  }

  /**
   * Makes the name of the file that was found durable, and then its epoch in the guard. The previous process
   * may have been killed before it did either. Without this step each such crash would put the journal one
   * more epoch ahead of the guard.
   */
  #confirmFile({ epoch, snapshot }: JournalHeader): void {
    syncDirectory(this.#directory);
    this.#epoch = epoch;
    if (epoch > this.#mark.epoch) this.#mark = { epoch, records: snapshot };
    this.#guard.advance(this.#mark);
  }

  /**
   * Appends the host's records and the entries, syncs the file, and updates the guard. The records are
   * written first, so an entry never survives a crash without them. Calls must not overlap, and each must
   * pass all that was added to `counters` and `kept` since the previous call. After a rejection the state of
   * the disk is unknown: the process must exit without releasing the group's certificates.
   */
  async commit(entries: readonly CounterEntry[], kept: readonly KeptRecord[] = []): Promise<void> {
    if (entries.length + kept.length === 0) return;
    const slots = entries.length + slotsOf(kept);
    if (this.#records + slots > this.#capacity) return this.#startFile(); // The snapshot covers this group.
    this.#append(entries, kept, slots);
    if (this.#records > this.#capacity / 2) this.#spare ??= this.#nextFile();
    // Sync on this thread: all callers wait for this sync anyway, and two thread switches can take as long as
    // the sync itself.
    syncNow(this.#file);
    this.#mark = { epoch: this.#epoch, records: this.#records };
    this.#guard.note(this.#mark);
  }

  /**
   * Starts a new file with the whole state. A crash leaves the old file or the new one, and the guard then
   * refuses the old one.
   */
  rewrite(): void {
    // Clients wait for this call, and for the zeroes of the new file unless a spare file is ready.
    this.#startFile(Math.min(this.#recordsPerFile, RECORDS_AFTER_REWRITE));
  }

  close(): void {
    this.#spare?.close();
    closeSync(this.#file);
    this.#guard.close();
  }

  #append(entries: readonly CounterEntry[], kept: readonly KeptRecord[], slots: number): void {
    const bytes = pooledBytes(slots * RECORD_BYTES);
    fill(bytes, { epoch: this.#epoch, index: this.#records, group: this.#records }, entries, kept);
    writeAll(this.#file, bytes, HEADER_BYTES + this.#records * RECORD_BYTES);
    this.#records += slots;
  }

  #startFile(room: number = this.#recordsPerFile): void {
    this.#guard.note(this.#mark); // Throws if another process now owns the guard and the journal.
    const { entries, binding } = this.#counters.exportState();
    const kept = this.#kept.all;
    const snapshot = entries.length + slotsOf(kept);
    const epoch = this.#epoch + 1;
    const summary = new Uint8Array(HEADER_BYTES + snapshot * RECORD_BYTES);
    summary.set(encodeHeader({ epoch, owner: this.#owner, snapshot, binding }));
    fill(summary.subarray(HEADER_BYTES), { epoch, index: 0, group: 0 }, entries, kept);
    const file = this.#replaceFile(summary, snapshot + room);
    if (this.#file >= 0) closeSync(this.#file);
    this.#file = file;
    this.#epoch = epoch;
    this.#records = snapshot;
    this.#mark = { epoch, records: snapshot };
    this.#guard.advance(this.#mark);
  }

  /**
   * Puts a durable file that begins with this summary in the journal's place: the spare file, or a new one of
   * `capacity` slots.
   */
  #replaceFile(summary: Uint8Array, capacity: number): number {
    const spare = this.#spare;
    const roomy = spare !== null && summary.length < spare.bytes / 2;
    const taken = roomy ? spare.take() : null;
    if (spare !== null && taken !== null) {
      this.#spare = null;
      this.#capacity = (spare.bytes - HEADER_BYTES) / RECORD_BYTES;
      writeAll(taken, summary, 0);
      return putInPlace(this.#directory, spare.path, taken);
    }
    // The spare file is missing, too small, not ready, or could not be written: create the file now.
    spare?.close();
    this.#spare = null;
    this.#capacity = capacity;
    const bytes = new Uint8Array(HEADER_BYTES + this.#capacity * RECORD_BYTES);
    bytes.set(summary);
    return replaceFile(this.#directory, bytes);
  }

  #nextFile(): SpareFile {
    return new SpareFile(
      join(this.#directory, SPARE_FILE),
      HEADER_BYTES + this.#recordsPerFile * RECORD_BYTES,
    );
  }
}

function slotsOf(kept: readonly KeptRecord[]): number {
  return kept.reduce((sum, record) => sum + slotsOfKept(record.bytes), 0);
}

/** Writes one group into `slots`, which begin at `place`: the host's records, then the entries. */
function fill(
  slots: Uint8Array,
  place: RecordPlace,
  entries: readonly CounterEntry[],
  kept: readonly KeptRecord[],
): void {
  let at = 0;
  const put = (encode: (place: RecordPlace) => Uint8Array): void => {
    const record = encode({ epoch: place.epoch, index: place.index + at / RECORD_BYTES, group: place.group });
    slots.set(record, at);
    at += record.length;
  };
  for (const record of kept) put((own) => encodeKept(own, record));
  for (const entry of entries) put((own) => encodeRecord(own, entry));
}

/** Puts a durable file of these bytes in the journal's place, and returns it open for writing. */
function replaceFile(directory: string, bytes: Uint8Array): number {
  const path = join(directory, `${JOURNAL_FILE}.new`);
  const file = openSync(path, "w+", 0o600);
  for (let at = 0; at < bytes.length; at += FILL_BYTES)
    writeAll(file, bytes.subarray(at, at + FILL_BYTES), at);
  return putInPlace(directory, path, file);
}

/** Makes this open file the journal, and durable. */
function putInPlace(directory: string, path: string, file: number): number {
  renameDurably(path, join(directory, JOURNAL_FILE), file);
  return file;
}

/** The bytes of the journal in a signer's folder; none if there is no journal. */
export function readJournal(directory: string): Uint8Array {
  try {
    return readFileSync(join(directory, JOURNAL_FILE));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return new Uint8Array(0);
    throw error;
  }
}
