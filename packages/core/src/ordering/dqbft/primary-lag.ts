import type { SequenceNumber } from "../../kernel/ids.ts";
import type { Transit } from "../../kernel/transit.ts";

/** An execution that is behind by a status period and this many slots is late. */
const LAG_SLOTS = 8;
/**
 * The periods while links are full, for each second that a batch takes. Any replica outside the fastest quorum
 * is then some batches behind at times.
 */
const BUSY_LAG_PERIODS = 6;
/**
 * A complaint needs this many late reports. Four punctual reports undo one, as a slow link is idle between
 * batches.
 */
const LATE_REPORTS = 3;

/**
 * Detects an O-primary that receives batches more slowly than a quorum does (dqbft.md 8). Either its
 * execution falls behind until its window stops the order, or it orders each batch late, and the whole
 * cluster runs at the rate of its link.
 */
export class PrimaryLag {
  /** `due` of the last reports, newest first. */
  #dueBefore: readonly SequenceNumber[] = [];
  #lateReports = 0;

  /**
   * Takes a status of the O-primary, and returns whether to complain. `due` is the last slot that is decided
   * there and executed here.
   */
  onReport(
    executed: SequenceNumber,
    due: SequenceNumber,
    hasSlowLink: boolean,
    {
      isQueueing,
      isBacklogged,
      batchSeconds = 1,
    }: Partial<Pick<Transit, "isQueueing" | "isBacklogged" | "batchSeconds">> = {},
  ): boolean {
    const areLinksFull = isQueueing || isBacklogged || batchSeconds > 1;
    const busyPeriods = BUSY_LAG_PERIODS * batchSeconds;
    const dueBefore = this.#dueBefore[areLinksFull ? busyPeriods - 1 : 0] ?? 0;
    const isLate = hasSlowLink || executed + LAG_SLOTS < dueBefore;
    this.#dueBefore = [due, ...this.#dueBefore].slice(0, busyPeriods);
    this.#lateReports = Math.max(0, Math.min(LATE_REPORTS + 0.5, this.#lateReports + (isLate ? 1 : -0.25)));
    return this.#lateReports >= LATE_REPORTS;
  }

  /** Called when the O-instance enters a view. */
  reset(): void {
    this.#lateReports = 0;
  }
}
