import type { KeptRecord } from "@destiny/crypto/trusted/kept-records";
import { KEPT_RECORD_BYTES_MAX } from "@destiny/crypto/trusted/protocol";
import type { RecordKeeper } from "@destiny/crypto/trusted/subsystem";
import { encodeUnit, type Unit } from "./unit.ts";

/**
 * What is longer waits for the store's file, which takes it once. By the keeper it is copied three times and written twice, and
 * that costs more than the file's second flush.
 */
const KEPT_BYTES_MAX = 128 * 1024;
/** Bytes that the keeper has and the store's file has not, above which the file comes first. */
const AHEAD_BYTES_MAX = 2 * 1024 * 1024;

interface Sent {
  readonly position: number;
  readonly bytes: number;
}

/**
 * Makes small units durable before the store's own file has them, with a keeper that syncs for itself anyway. It has all
 * units from where the file ends, without a hole: what is durable is always a prefix of what was written.
 */
export class WriteAhead {
  readonly #keeper: RecordKeeper;
  readonly #run: number;
  /** More is durable. */
  readonly #told: () => void;
  /** Neither in the file nor given to the keeper; they follow each other up to the newest. */
  #unsent: { readonly position: number; readonly unit: Unit }[] = [];
  /** Given to the keeper and not in the file. */
  #sent: Sent[] = [];
  #sentBytes = 0;
  #stored = 0;
  #entrusted = 0;
  #durable = 0;
  #isOver = false;

  constructor(keeper: RecordKeeper, run: number, told: () => void) {
    this.#keeper = keeper;
    this.#run = run;
    this.#told = told;
  }

  /** The keeper failed: the file alone goes on. */
  get isOver(): boolean {
    return this.#isOver;
  }

  get run(): number {
    return this.#run;
  }

  /** Everything up to here is durable. */
  get durablePosition(): number {
    return this.#durable;
  }

  /** Everything up to here is durable before the keeper does anything else that it is asked from now on. */
  get entrustedPosition(): number {
    return this.#entrusted;
  }

  add(position: number, unit: Unit): void {
    if (!this.#isOver) this.#unsent.push({ position, unit });
  }

  /** Gives everything to the keeper. False if the file has to come first. */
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
    this.#keep(records);
    return true;
  }

  /** The file has everything up to here. */
  stored(position: number): void {
    this.#stored = position;
    this.#unsent = this.#unsent.filter((each) => each.position > position);
    for (const { bytes } of this.#sent.filter((each) => each.position <= position)) this.#sentBytes -= bytes;
    this.#sent = this.#sent.filter((each) => each.position > position);
    this.#entrusted = Math.max(this.#entrusted, position);
    this.#durable = Math.max(this.#durable, position);
  }

  #keep(records: readonly KeptRecord[]): void {
    const last = records.at(-1)?.position ?? 0;
    const bytes = records.reduce((sum, record) => sum + record.bytes.length, 0);
    this.#sent.push({ position: last, bytes });
    this.#sentBytes += bytes;
    this.#entrusted = last;
    this.#keeper.keep({ run: this.#run, released: this.#stored, records }).then(
      () => {
        if (last > this.#durable) this.#durable = last;
        this.#told();
      },
      () => {
        this.#isOver = true;
        this.#told();
      },
    );
  }
}
