import { KEPT_RECORD_BYTES_MAX } from "@destiny/signer/connection/protocol";
import type { RecordKeeper } from "@destiny/signer/connection/subsystem";
import type { KeptRecord } from "@destiny/signer/journal/kept-records";
import { encodeUnit, type Unit } from "./unit.ts";

/**
 * The most bytes that are sent to the keeper (the signer's journal) at once. Larger writes wait for the
 * store's file: the keeper's path copies the bytes three times and writes them twice, which for such sizes
 * costs more than the file's second flush.
 */
const KEPT_BYTES_MAX = 128 * 1024;
/** Maximum bytes that the keeper holds ahead of the store's file. Beyond it, writes wait for the file. */
const AHEAD_BYTES_MAX = 2 * 1024 * 1024;

interface SentBatch {
  readonly position: number;
  readonly bytes: number;
}

/**
 * Makes small units durable ahead of the store's file by sending them to a keeper (the signer's journal),
 * which syncs anyway. The keeper's units continue the file's without a gap, so the durable units always form
 * a prefix of the written units.
 */
export class WriteAhead {
  readonly #keeper: RecordKeeper;
  readonly #run: number;
  /** Called when the keeper has made more units durable, or has failed. */
  readonly #onProgress: () => void;
  /** The newest units, consecutive, that are neither in the file nor sent to the keeper. */
  #unsent: { readonly position: number; readonly unit: Unit }[] = [];
  /** Batches that were sent to the keeper and are not in the file yet. */
  #sent: SentBatch[] = [];
  #sentBytes = 0;
  #storedPosition = 0;
  #entrustedPosition = 0;
  #durablePosition = 0;
  #isOver = false;

  constructor(keeper: RecordKeeper, run: number, onProgress: () => void) {
    this.#keeper = keeper;
    this.#run = run;
    this.#onProgress = onProgress;
  }

  /** Whether the keeper has failed, so that only the file makes units durable. */
  get isOver(): boolean {
    return this.#isOver;
  }

  get run(): number {
    return this.#run;
  }

  /** Units up to this position are durable. */
  get durablePosition(): number {
    return this.#durablePosition;
  }

  /** Units up to this position become durable before the keeper performs any request made from now on. */
  get entrustedPosition(): number {
    return this.#entrustedPosition;
  }

  add(position: number, unit: Unit): void {
    if (!this.#isOver) this.#unsent.push({ position, unit });
  }

  /** Sends all unsent units to the keeper. Returns false if they must be written to the file instead. */
  send(): boolean {
    if (this.#isOver) return false;
    if (this.#unsent.length === 0) return true;
    const bytes = this.#unsent.reduce((sum, { unit }) => sum + unit.bytes, 0);
    if (bytes > KEPT_BYTES_MAX || this.#sentBytes + bytes > AHEAD_BYTES_MAX) return false;
    const records = this.#unsent.map(({ position, unit }) => {
      return { run: this.#run, position, bytes: encodeUnit(unit) };
    });
    if (records.some((record) => record.bytes.length > KEPT_RECORD_BYTES_MAX)) return false;
    this.#unsent = [];
    this.#sendToKeeper(records);
    return true;
  }

  /** Called when the file contains all units up to `position`. */
  stored(position: number): void {
    this.#storedPosition = position;
    this.#unsent = this.#unsent.filter((each) => each.position > position);
    for (const { bytes } of this.#sent.filter((each) => each.position <= position)) this.#sentBytes -= bytes;
    this.#sent = this.#sent.filter((each) => each.position > position);
    this.#entrustedPosition = Math.max(this.#entrustedPosition, position);
    this.#durablePosition = Math.max(this.#durablePosition, position);
  }

  #sendToKeeper(records: readonly KeptRecord[]): void {
    const last = records.at(-1)?.position ?? 0;
    const bytes = records.reduce((sum, record) => sum + record.bytes.length, 0);
    this.#sent.push({ position: last, bytes });
    this.#sentBytes += bytes;
    this.#entrustedPosition = last;
    this.#keeper.keep({ run: this.#run, released: this.#storedPosition, records }).then(
      () => {
        if (last > this.#durablePosition) this.#durablePosition = last;
        this.#onProgress();
      },
      () => {
        this.#isOver = true;
        this.#onProgress();
      },
    );
  }
}
