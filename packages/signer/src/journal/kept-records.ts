/**
 * A record of the host's log, opaque to the signer. The signer makes the record durable together with the
 * counter entries that the host requests next, and returns the record after a crash.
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

/** Bytes of kept records above which a host that releases nothing is disconnected: 32 MiB. */
export const KEPT_BYTES_MAX: number = 32 * 1024 * 1024;

/** The records that the host's own disk does not have yet, as far as the signer was told. Oldest first. */
export class KeptRecords {
  readonly #records: KeptRecord[] = [];
  #bytes = 0;

  get all(): readonly KeptRecord[] {
    return this.#records;
  }

  get bytes(): number {
    return this.#bytes;
  }

  add(record: KeptRecord): void {
    this.#records.push(record);
    this.#bytes += record.bytes.length;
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
    for (const { bytes } of released) this.#bytes -= bytes.length;
  }
}
