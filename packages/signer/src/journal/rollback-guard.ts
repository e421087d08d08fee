import { randomBytes } from "node:crypto";
import { closeSync, existsSync, openSync, readSync, writeSync } from "node:fs";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { DecodeError, Reader } from "@destiny/core/wire/reader";
import { Writer } from "@destiny/core/wire/writer";
import { syncNow } from "@destiny/system/files/writing";
import { checked, withChecksum } from "./journal-record.ts";

/** A position that the journal has reached. A journal that ends before this position was rolled back. */
export interface JournalMark {
  readonly epoch: number;
  readonly records: number;
}

/**
 * Stores the journal's position outside the journal, so that a rollback to an old copy is detected. The
 * protection depends on the storage: whoever restores both files defeats a file guard. A guard must keep what
 * `note` tells it, because a guard that holds only the epoch accepts a copy from earlier in the same run.
 */
export interface RollbackGuard {
  /**
   * Takes the guard over: every later `note` or `advance` of an earlier holder throws
   * {@link RollbackGuardLost}.
   */
  acquire(): void;
  read(): JournalMark;
  /** Records the mark durably before returning. */
  advance(mark: JournalMark): void;
  /**
   * Records the mark without a sync, so a power failure may lose the mark. Called after each group of
   * records, before the group's certificates are released.
   */
  note(mark: JournalMark): void;
  close(): void;
}

/** Another process has acquired the guard. This process must stop and release no more certificates. */
export class RollbackGuardLost extends Error {
  override readonly name = "RollbackGuardLost";
}

type Slot = JournalMark & { readonly turn: number };

const SECTOR = 512;
const SLOT_BYTES = 22;
const CLAIM_AT: number = 2 * SECTOR;
const CLAIM_BYTES = 16;

/**
 * A guard in a file of three sectors: two slots, written alternately so that one is always intact, and the
 * random token of the process that holds the guard. `note` does not sync. A power failure can only leave an
 * older mark, which is safe because a mark is written after the records it covers are durable.
 */
export class FileGuard implements RollbackGuard {
  readonly #path: string;
  readonly #file: number;
  readonly #claim: Uint8Array = randomBytes(CLAIM_BYTES);
  readonly #seen: Uint8Array = new Uint8Array(CLAIM_BYTES);
  /** Counts the writes; its parity picks the slot. */
  #turn = 0;

  private constructor(path: string) {
    this.#path = path;
    this.#file = openSync(path, "r+");
  }

  /**
   * A new guard for a journal at `mark`; throws if there is a file. The caller makes the directory durable.
   */
  static create(path: string, mark: JournalMark): void {
    const file = openSync(path, "wx", 0o600);
    try {
      writeSync(file, new Uint8Array(3 * SECTOR), 0, 3 * SECTOR, 0);
      writeSlot(file, 1, mark);
      syncNow(file, "all");
    } finally {
      closeSync(file);
    }
  }

  /** Throws `ConfigurationError` if the file is missing, because a rollback could then not be detected. */
  static open(path: string): FileGuard {
    if (!existsSync(path)) {
      throw new ConfigurationError(
        `${path} is missing: this signer may have been rolled back: move its folder away and start again under a new identity.`,
      );
    }
    return new FileGuard(path);
  }

  acquire(): void {
    writeSync(this.#file, this.#claim, 0, CLAIM_BYTES, CLAIM_AT);
  }

  read(): JournalMark {
    const slots = [readSlot(this.#file, 0), readSlot(this.#file, 1)];
    const newest = slots.reduce((a, b) => (b.turn > a.turn ? b : a));
    if (newest.turn === 0) {
      throw new ConfigurationError(
        `${this.#path} is damaged: this signer cannot be trusted: move its folder away and start again under a new identity.`,
      );
    }
    this.#turn = newest.turn;
    return { epoch: newest.epoch, records: newest.records };
  }

  advance(mark: JournalMark): void {
    this.note(mark);
    syncNow(this.#file);
  }

  note(mark: JournalMark): void {
    readSync(this.#file, this.#seen, 0, CLAIM_BYTES, CLAIM_AT);
    if (!this.#seen.every((byte, i) => byte === this.#claim[i])) {
      throw new RollbackGuardLost(`another process opened ${this.#path}`);
    }
    this.#turn += 1;
    writeSlot(this.#file, this.#turn, mark);
  }

  close(): void {
    syncNow(this.#file);
    closeSync(this.#file);
  }
}

function writeSlot(file: number, turn: number, mark: JournalMark): void {
  const slot = encodeSlot({ turn, epoch: mark.epoch, records: mark.records });
  writeSync(file, slot, 0, slot.length, (turn % 2) * SECTOR);
}

function readSlot(file: number, slot: 0 | 1): Slot {
  const bytes = new Uint8Array(SLOT_BYTES);
  readSync(file, bytes, 0, SLOT_BYTES, slot * SECTOR);
  return decodeSlot(bytes);
}

/** The bytes of a slot, with their checksum. */
export function encodeSlot({ turn, epoch, records }: Slot): Uint8Array {
  return withChecksum(Writer.pooled(18).u48(turn).u48(epoch).u48(records).finish());
}

/** Gives turn 0 if the slot is damaged or was never written. */
export function decodeSlot(bytes: Uint8Array): Slot {
  try {
    const input = new Reader(checked(bytes));
    return { turn: input.u48(), epoch: input.u48(), records: input.u48() };
  } catch (error) {
    if (error instanceof DecodeError) return { turn: 0, epoch: 0, records: 0 };
    throw error;
  }
}
