import {
  closeSync,
  constants,
  existsSync,
  fdatasyncSync,
  openSync,
  readFileSync,
  rmSync,
  statSync,
} from "node:fs";
import { uptime } from "node:os";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { DecodeError, Reader } from "@destiny/core/wire/reader";
import { Writer } from "@destiny/core/wire/writer";
import type { Binding } from "@destiny/signer/counters/binding";
import type { ThreshSignState } from "@destiny/signer/counters/threshsign";
import { journalOwner, readSignerKey, type SignerKey } from "@destiny/signer/folder/signer-directory";
import { GUARD_FILE, JOURNAL_FILE, readJournal } from "@destiny/signer/journal/journal";
import { decodeHeader, HEADER_BYTES } from "@destiny/signer/journal/journal-record";
import { scanJournal } from "@destiny/signer/journal/journal-scan";
import type { KeptRecord } from "@destiny/signer/journal/kept-records";
import { FileGuard } from "@destiny/signer/journal/rollback-guard";
import { replaceFile } from "@destiny/system/files/replace-file";
import { writeAll } from "@destiny/system/files/writing";
import { DirectoryLock } from "../../store/file/directory-lock.ts";
import { withAdvice } from "../../store/file/opening-errors.ts";
import type { LogMark } from "../../store/file/unit.ts";

/** Synced at the start, at the stop, and when the signer advances. */
const STATE_FILE = "state.json";
/** Overwritten after each group of the log, and synced only at the start and the stop. */
const GUARD_OF_LOG_FILE = "counters";
/** What a child signer has left, and what a new signer has until its first start. */
const JOURNAL_FILES = [JOURNAL_FILE, GUARD_FILE, "journal.spare", "journal.new", "socket"];

/** Whether a replica's signer has run before this start. An external signer reports this when the replica connects. */
export type SignerPast = "missing" | "never-started" | "started";

/** The content of {@link STATE_FILE}. */
interface EmbeddedState extends LogMark {
  /** Absent until the signer first advances. */
  readonly binding?: Binding | undefined;
  /** The boot of the machine in which the signer was started; null after a clean stop. */
  readonly boot: string | null;
}

/** The content of {@link GUARD_OF_LOG_FILE}: how far the log has come, and the newest entry of each counter. */
export interface Guard extends LogMark {
  readonly entries: readonly Uint8Array[];
}

/**
 * The folder of an embedded signer (docs/adr/write-ahead.md). The counters are durable in the replica's log. The folder
 * has the keys, exposes an old copy of the log, and keeps the counters' values for the case that the log is lost.
 */
export class EmbeddedFolder {
  readonly directory: string;
  readonly key: SignerKey;
  /** The counters of the journal, if the signer has never run embedded. */
  readonly journal: ThreshSignState | null = null;
  /** What the signer remembers of the store. */
  readonly remembered: readonly KeptRecord[];
  /** The newest entry of each counter; null if a power failure may have taken the newest of them. */
  readonly guardedEntries: readonly Uint8Array[] | null = null;
  readonly #lock: DirectoryLock;
  #state: EmbeddedState | null;
  #guardFile: number | null = null;

  /** Locks and reads the folder. Throws `ConfigurationError` if it is in use, incomplete or damaged. */
  constructor(directory: string) {
    this.directory = directory;
    this.key = readSignerKey(directory);
    this.#lock = DirectoryLock.take(directory);
    try {
      this.#state = readState(directory);
      if (this.#state === null) {
        const { header, entries, kept } = takeJournal(directory, this.key);
        this.journal = { entries, binding: header.binding };
        this.remembered = kept;
      } else {
        const guard = readGuard(directory);
        const isCurrent = this.#state.boot === null || this.#state.boot === bootOfMachine();
        this.guardedEntries = isCurrent ? (guard?.entries ?? null) : null;
        this.remembered = marksOf(this.#state, guard);
      }
    } catch (error) {
      this.#lock.release();
      throw error;
    }
  }

  /** The binding of the signer's last advance, if there was one. */
  get binding(): Binding | undefined {
    return (this.#state ?? this.journal)?.binding;
  }

  /** The run of the log in which the signer has last had its counters. */
  get run(): number | undefined {
    return this.#state?.run;
  }

  /** Records durably that the signer runs with this binding, and that the log has its counters. */
  save(guard: Guard, binding: Binding | undefined): void {
    withAdvice(this.directory, () => {
      this.#guardFile ??= openSync(
        this.#pathOf(GUARD_OF_LOG_FILE),
        constants.O_RDWR | constants.O_CREAT,
        0o600,
      );
      this.note(guard);
      fdatasyncSync(this.#guardFile);
      this.#saveState({ run: guard.run, position: guard.position, binding, boot: bootOfMachine() });
      for (const name of JOURNAL_FILES) rmSync(this.#pathOf(name), { force: true });
    });
  }

  /** Overwrites the guard without a sync. Must come after each group of the log, before its certificates are released. */
  note({ run, position, entries }: Guard): void {
    const out = Writer.pooled(18 + 80 * entries.length)
      .u32(0)
      .u32(run)
      .u48(position)
      .u32(entries.length);
    for (const entry of entries) out.bytes(entry);
    const bytes = out.finish();
    new Writer(bytes).u32(crc32(bytes.subarray(4)));
    writeAll(this.#guardFile ?? -1, bytes, 0);
  }

  close(): void {
    try {
      if (this.#guardFile === null || this.#state === null) return;
      fdatasyncSync(this.#guardFile);
      this.#saveState({ ...this.#state, boot: null });
    } catch {
      // A full or failing disk. The next start takes this stop for a crash.
    } finally {
      if (this.#guardFile !== null) closeSync(this.#guardFile);
      this.#lock.release();
    }
  }

  #saveState(state: EmbeddedState): void {
    replaceFile(this.#pathOf(STATE_FILE), `${JSON.stringify(state)}\n`, 0o600);
    this.#state = state;
  }

  #pathOf(name: string): string {
    return join(this.directory, name);
  }
}

/** Whether the signer in a folder has run. Must be called before the signer is opened. */
export function pastOfSigner(directory: string): SignerPast {
  if (existsSync(join(directory, STATE_FILE))) return "started";
  const journal = statSync(join(directory, JOURNAL_FILE), { throwIfNoEntry: false });
  if (journal === undefined) return "missing";
  // The first start of a child signer extends the journal beyond its header.
  return journal.size <= HEADER_BYTES ? "never-started" : "started";
}

/** What the signer in a folder remembers of the store. Needs no key, and changes nothing. Throws `ConfigurationError`. */
export function rememberedIn(directory: string): readonly KeptRecord[] {
  const state = readState(directory);
  if (state !== null) return marksOf(state, readGuard(directory));
  try {
    const journal = readJournal(directory);
    const { epoch, owner } = decodeHeader(journal);
    return scanJournal(journal, owner, { epoch, records: 0 }).kept;
  } catch (cause) {
    throw new ConfigurationError(`${join(directory, JOURNAL_FILE)} cannot be read`, { cause });
  }
}

function takeJournal(directory: string, key: SignerKey): ReturnType<typeof scanJournal> {
  const guard = FileGuard.open(join(directory, GUARD_FILE));
  try {
    // A child signer that still runs can then release no more certificates.
    guard.acquire();
    return scanJournal(readJournal(directory), journalOwner(key), guard.read());
  } finally {
    guard.close();
  }
}

/** The newer of the two marks, as the one record that a journal would keep. */
function marksOf(state: LogMark, guard: LogMark | null): KeptRecord[] {
  const isNewer = guard !== null && (guard.run - state.run || guard.position - state.position) > 0;
  const { run, position } = isNewer ? guard : state;
  return [{ run, position, bytes: new Uint8Array(0) }];
}

function readState(directory: string): EmbeddedState | null {
  const path = join(directory, STATE_FILE);
  if (!existsSync(path)) return null;
  const text = withAdvice(path, () => readFileSync(path, "utf8"));
  try {
    const state = JSON.parse(text) as EmbeddedState;
    if (Number.isInteger(state.run) && Number.isInteger(state.position)) return state;
  } catch {
    // Reported below.
  }
  throw new ConfigurationError(
    `${path} is damaged: this signer cannot be trusted: move its folder away and start again under a new identity.`,
  );
}

/** Null if the file is missing or torn. */
function readGuard(directory: string): Guard | null {
  const path = join(directory, GUARD_OF_LOG_FILE);
  if (!existsSync(path)) return null;
  const bytes = withAdvice(path, () => readFileSync(path));
  try {
    const input = new Reader(bytes);
    const [checksum, run, position] = [input.u32(), input.u32(), input.u48()];
    const entries: Uint8Array[] = [];
    for (let left = input.u32(); left > 0; left -= 1) entries.push(input.bytes(bytes.length));
    return crc32(bytes.subarray(4, bytes.length - input.remaining)) === checksum
      ? { run, position, entries }
      : null;
  } catch (error) {
    if (error instanceof DecodeError) return null;
    throw error;
  }
}

/** A text that differs after each boot of the machine. Within one boot, writes without a sync are not lost. */
function bootOfMachine(): string {
  try {
    return readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim();
  } catch {
    return String(Math.round((Date.now() / 1_000 - uptime()) / 10));
  }
}
