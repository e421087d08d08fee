import type { Digest } from "../../kernel/ids.ts";
import { AMPLE } from "../state/quota/disk-reports.ts";
import type { StateQuota } from "../state/quota/state-quota.ts";

/**
 * A replica reports a capacity while its disk has less room than this, 2 GiB, which takes many status periods
 * to fill.
 */
const REPORTED_ROOM_MAX = 2_147_483_648;
/** The state takes up to this many times its size on disk, because its pages are only partly filled. */
const DISK_BYTES_PER_BYTE = 2;
/** A report stands until it is wrong by a quarter of the room, and by 1 MiB. */
const TOLERANCE = { share: 4, bytesMin: 1_048_576 } as const;
/** The most status periods between two repetitions of a report that has not executed. */
const PAUSE_MAX = 16;

/** Decides when a replica reports on its disk. A replica with ample room sends nothing. */
export class DiskReporter {
  readonly #quota: StateQuota;
  readonly #host: Digest;
  #executed = AMPLE;
  #repeats = 0;
  #pause = 0;

  constructor(quota: StateQuota, host: Digest) {
    this.#quota = quota;
    this.#host = host;
  }

  /**
   * To be called in each status period with the disk's free bytes above its reserve. Returns the report to
   * submit, if one is due.
   */
  tick(roomBytes: number): { readonly capacity: number; readonly repeats: number } | null {
    const executed = this.#quota.disks.capacityOf(this.#host);
    const capacity = this.#correction(executed, roomBytes);
    if (capacity === null || executed !== this.#executed) {
      this.#repeats = 0;
      this.#pause = 0;
    }
    this.#executed = executed;
    this.#pause -= 1;
    if (capacity === null || this.#pause > 0) return null;

    const repeats = this.#repeats;
    this.#repeats += 1;
    this.#pause = Math.min(2 * this.#repeats, PAUSE_MAX);
    return { capacity, repeats };
  }

  /** The capacity that should replace the executed one; null if that one is close enough. */
  #correction(executed: number, roomBytes: number): number | null {
    if (executed === AMPLE && roomBytes >= REPORTED_ROOM_MAX) return null;
    if (roomBytes >= 2 * REPORTED_ROOM_MAX) return AMPLE;
    const { unsavedBytes, account } = this.#quota.sizes;
    const room = Math.floor((roomBytes - unsavedBytes) / DISK_BYTES_PER_BYTE);
    const capacity = Math.max(0, account.occupiedBytes + room);
    const tolerance = Math.max(TOLERANCE.bytesMin, Math.abs(room) / TOLERANCE.share);
    return Math.abs(capacity - executed) > tolerance ? capacity : null;
  }
}
