import { closeSync, constants, existsSync, openSync, readFileSync, rmSync, statSync } from "node:fs";
import { uptime } from "node:os";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { present } from "@destiny/core/kernel/invariant";
import type { SignerPast } from "@destiny/core/replica/machine/memory-origin";
import { toHex } from "@destiny/core/wire/hex";
import { Reader, unlessMalformed } from "@destiny/core/wire/reader";
import { Writer } from "@destiny/core/wire/writer";
import type { Binding } from "@destiny/signer/counters/binding";
import type { ThreshSignState } from "@destiny/signer/counters/threshsign";
import type { LogGuard, SignerFolder } from "@destiny/signer/embedded/devices";
import { journalOwner, readSignerKey, type SignerKey } from "@destiny/signer/folder/signer-directory";
import { GUARD_FILE, JOURNAL_FILE, readJournal } from "@destiny/signer/journal/journal";
import { decodeHeader, HEADER_BYTES } from "@destiny/signer/journal/journal-record";
import { scanJournal } from "@destiny/signer/journal/journal-scan";
import { FileGuard } from "@destiny/signer/journal/rollback-guard";
import { removeDraftsOf, replaceFile } from "@destiny/system/files/replace-file";
import { syncNow, writeAll } from "@destiny/system/files/writing";
import { DirectoryLock } from "../../store/file/directory-lock.ts";
import { withAdvice } from "../../store/file/opening-errors.ts";
import { isBeyond, type LogMark } from "../../store/file/unit.ts";

const CHECKSUM_BYTES = 4;

/**
 * Stands for the boot id after a failed sync of the guard. The system may then drop the guard's newest writes
 * at any time.
 */
const UNKNOWN_BOOT = "after a failed sync";

/** Synced at the start, at the stop, and when the signer advances. */
const STATE_FILE = "state.json";
/** Overwritten after each group of the log, and synced only at the start and the stop. */
const LOG_GUARD_FILE = "counters";
/** What a signer has until its first start in a replica's process. */
const JOURNAL_FILES = [JOURNAL_FILE, GUARD_FILE, "journal.spare", "journal.new", "socket"];

/** The content of {@link STATE_FILE}. */
interface EmbeddedState extends LogMark {
  /** A digest of the signer's keys, in hex. */
  readonly owner: string;
  /** Absent until the signer first advances. */
  readonly binding?: Binding | undefined;
  /** The counters of earlier epochs may be forgotten, so they never move again. */
  readonly minimumEpoch: number;
  /** The boot of the machine in which the signer was started; null after a clean stop. */
  readonly boot: string | null;
}

/**
 * The folder of an embedded signer (packages/signer/README.md). The counters are durable in the replica's log.
 * The folder has the keys, exposes an old copy of the log, and keeps the counters' values for the case that
 * the log is lost.
 */
export class EmbeddedFolder implements SignerFolder {
  readonly directory: string;
  readonly key: SignerKey;
  readonly journal: ThreshSignState | null = null;
  /** The newest mark of the store's log that the signer remembers. */
  readonly remembered: LogMark | undefined;
  readonly guardedEntries: readonly Uint8Array[] | null = null;
  readonly #lock: DirectoryLock;
  #state: EmbeddedState | null;
  /** Null until {@link start} has made the guard current, and after {@link close}. */
  #running: { readonly guardFile: number; mark: LogMark } | null = null;

  /** Locks and reads the folder. Throws `ConfigurationError` if it is in use, incomplete or damaged. */
  constructor(directory: string) {
    this.directory = directory;
    this.key = readSignerKey(directory);
    this.#lock = DirectoryLock.take(directory, undefined, "signer");
    try {
      this.#state = readState(directory);
      if (this.#state === null) {
        const { header, entries, kept } = takeJournal(directory, this.key);
        this.journal = { entries, binding: header.binding };
        this.remembered = kept.at(-1);
      } else {
        if (this.#state.owner !== ownerOf(this.key))
          throw untrusted(this.#pathOf(STATE_FILE), "belongs to other keys");
        const guard = readGuard(directory);
        const isCurrent = this.#state.boot === null || this.#state.boot === bootOfMachine();
        this.guardedEntries = isCurrent ? (guard?.entries ?? null) : null;
        this.remembered = newerMark(this.#state, guard);
      }
    } catch (error) {
      this.#lock.release();
      throw error;
    }
  }

  get binding(): Binding | undefined {
    return (this.#state ?? this.journal)?.binding;
  }

  get run(): number | undefined {
    return this.#state?.run;
  }

  get minimumEpoch(): number {
    return this.#state?.minimumEpoch ?? 0;
  }

  start(guard: LogGuard, minimumEpoch: number): void {
    const { run, position } = guard;
    withAdvice(this.directory, () => {
      const guardFile = openSync(this.#pathOf(LOG_GUARD_FILE), constants.O_RDWR | constants.O_CREAT, 0o600);
      try {
        writeAll(guardFile, encodeGuard(guard), 0);
        syncNow(guardFile);
        removeDraftsOf(this.#pathOf(STATE_FILE));
        const { binding, key } = this;
        this.#save({ owner: ownerOf(key), run, position, binding, minimumEpoch, boot: bootOfMachine() });
      } catch (error) {
        closeSync(guardFile);
        throw error;
      }
      this.#running = { guardFile, mark: guard };
      for (const name of JOURNAL_FILES) rmSync(this.#pathOf(name), { force: true });
    });
  }

  /** Records a new binding durably. The guard must keep the former epoch's entries until then. */
  advance(binding: Binding): void {
    withAdvice(this.directory, () => this.#save({ ...present(this.#state, "a started signer"), binding }));
  }

  /**
   * Overwrites the guard without a sync. Must come after each group of the log, before its certificates are
   * released.
   */
  note(guard: LogGuard): void {
    const running = present(this.#running, "a started signer");
    writeAll(running.guardFile, encodeGuard(guard), 0);
    running.mark = guard;
  }

  /** Records a clean stop if the signer was started, and unlocks the folder. */
  close(): void {
    const running = this.#running;
    this.#running = null;
    try {
      if (running === null || this.#state === null) return;
      const boot = isSynced(running.guardFile) ? null : UNKNOWN_BOOT;
      this.#save({ ...this.#state, position: running.mark.position, boot });
    } catch {
      // A full or failing disk. The next start takes this stop for a crash.
    } finally {
      if (running !== null) closeSync(running.guardFile);
      this.#lock.release();
    }
  }

  #save(state: EmbeddedState): void {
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
  // A signer that has run on its journal has extended it beyond the header.
  return journal.size <= HEADER_BYTES ? "never-started" : "started";
}

/**
 * What the signer in a folder remembers of the store. Needs no key, and changes nothing. Throws
 * `ConfigurationError`.
 */
export function rememberedIn(directory: string): LogMark | undefined {
  const state = readState(directory);
  if (state !== null) return newerMark(state, readGuard(directory));
  try {
    const journal = readJournal(directory);
    const { epoch, owner } = decodeHeader(journal);
    return scanJournal(journal, owner, { epoch, records: 0 }).kept.at(-1);
  } catch (cause) {
    throw new ConfigurationError(`${join(directory, JOURNAL_FILE)} cannot be read`, { cause });
  }
}

function takeJournal(directory: string, key: SignerKey): ReturnType<typeof scanJournal> {
  const has = (name: string): boolean => existsSync(join(directory, name));
  if (has(LOG_GUARD_FILE) && !has(JOURNAL_FILE)) throw untrusted(join(directory, STATE_FILE), "is missing");
  const guard = FileGuard.open(join(directory, GUARD_FILE));
  try {
    // A process that still runs on this journal can then release no more certificates.
    guard.acquire();
    return scanJournal(readJournal(directory), journalOwner(key), guard.read());
  } finally {
    guard.close();
  }
}

function newerMark(state: LogMark, guard: LogMark | null): LogMark {
  return guard !== null && isBeyond(guard, state) ? guard : state;
}

function readState(directory: string): EmbeddedState | null {
  const path = join(directory, STATE_FILE);
  if (!existsSync(path)) return null;
  const text = withAdvice(path, () => readFileSync(path, "utf8"));
  try {
    const state = JSON.parse(text) as EmbeddedState;
    if ([state.run, state.position, state.minimumEpoch].every(Number.isInteger)) return state;
  } catch {
    // Reported below.
  }
  throw untrusted(path, "is damaged");
}

/** Null if a power failure has torn the guard. The file exists before {@link STATE_FILE} does. */
function readGuard(directory: string): LogGuard | null {
  const path = join(directory, LOG_GUARD_FILE);
  if (!existsSync(path)) throw untrusted(path, "is missing");
  return decodeGuard(withAdvice(path, () => readFileSync(path)));
}

function ownerOf(key: SignerKey): string {
  return toHex(journalOwner(key));
}

function untrusted(path: string, what: string): ConfigurationError {
  return new ConfigurationError(
    `${path} ${what}: this signer cannot be trusted: move its folder away and start again under a new identity.`,
  );
}

/**
 * A text that differs after each boot of the machine. Within one boot, writes without a sync are not lost.
 */
function bootOfMachine(): string {
  try {
    return readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim();
  } catch {
    return String(Math.round((Date.now() / 1_000 - uptime()) / 10));
  }
}

function isSynced(file: number): boolean {
  try {
    syncNow(file);
    return true;
  } catch {
    return false;
  }
}

/** Checksum, run, position, the number of entries, and each entry with its length. The bytes are pooled. */
function encodeGuard({ run, position, entries }: LogGuard): Uint8Array {
  const out = Writer.pooled(18 + 80 * entries.length);
  out.u32(0).u32(run).u48(position).u32(entries.length);
  for (const entry of entries) out.bytes(entry);
  const bytes = out.finish();
  new DataView(bytes.buffer, bytes.byteOffset).setUint32(0, crc32(bytes.subarray(CHECKSUM_BYTES)), true);
  return bytes;
}

/** Null if the guard is torn. The rest of an earlier, longer guard may follow. */
function decodeGuard(bytes: Uint8Array): LogGuard | null {
  return unlessMalformed(() => {
    const input = new Reader(bytes);
    const checksum = input.u32();
    const run = input.u32();
    const position = input.u48();
    const entries: Uint8Array[] = [];
    for (let left = input.u32(); left > 0; left -= 1) entries.push(input.bytes(bytes.length));
    const covered = bytes.subarray(CHECKSUM_BYTES, bytes.length - input.remaining);
    return crc32(covered) === checksum ? { run, position, entries } : null;
  });
}
