/**
 * A record of the host's log, opaque to the signer, which returns the record after a crash. From 0.4.0 on,
 * hosts send only marks: records without bytes, each of which releases all before it.
 */
export interface KeptRecord {
  /** The run of the host that wrote the record. Runs are numbered consecutively. */
  readonly run: number;
  /** The record's position in that run's log. Positions are consecutive. */
  readonly position: number;
  readonly bytes: Uint8Array;
}

/** A request to keep consecutive records of the host's log, and to release those on the host's own disk. */
export interface KeepFrame {
  readonly records: readonly KeptRecord[];
  /** The host's current run. Records of other runs are released. */
  readonly run: number;
  /** Records of the current run up to and including this position are released. */
  readonly released: number;
}

/** The {@link weightOf} kept records above which a host that releases nothing is disconnected: 32 MiB. */
export const KEPT_BYTES_MAX: number = 32 * 1024 * 1024;

/** What a record weighs beyond its bytes: the slot of its head in the journal. */
export const KEPT_OVERHEAD_BYTES = 128;

/** The bytes that records count against {@link KEPT_BYTES_MAX}. Empty records take memory and disk too. */
export function weightOf(records: readonly KeptRecord[]): number {
  return records.reduce((sum, { bytes }) => sum + KEPT_OVERHEAD_BYTES + bytes.length, 0);
}

/** The records that the host's own disk does not have yet, as far as the signer was told. Oldest first. */
export class KeptRecords {
  readonly #records: KeptRecord[] = [];
  #weight = 0;

  get all(): readonly KeptRecord[] {
    return this.#records;
  }

  get weight(): number {
    return this.#weight;
  }

  add(record: KeptRecord): void {
    this.#records.push(record);
    this.#weight += KEPT_OVERHEAD_BYTES + record.bytes.length;
  }

  /**
   * Takes the records of a journal. A journal does not say which records were released, so they would add up
   * with every restart. The unreleased records are the newest and are within the limit, so older records
   * beyond the limit are dropped.
   */
  restore(records: readonly KeptRecord[]): void {
    let excess = weightOf(records) - KEPT_BYTES_MAX;
    for (const record of records) {
      if (excess > 0) excess -= weightOf([record]);
      else this.add(record);
    }
  }

  /**
   * Drops the records of other runs, and those of `run` up to `position`, because the host's own disk has
   * them. The newest record is always retained: it shows how far the host's log had come, so that a rollback
   * of the host's disk can be detected.
   */
  release(run: number, position: number): void {
    const isNeeded = (record: KeptRecord): boolean => record.run === run && record.position > position;
    const first = this.#records.findIndex(isNeeded);
    const released = this.#records.splice(0, first < 0 ? Math.max(0, this.#records.length - 1) : first);
    this.#weight -= weightOf(released);
  }
}
