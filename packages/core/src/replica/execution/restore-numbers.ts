// A cluster that is made from an export does not know which numbers the lost cluster gave out after the
// export, nor those of another cluster that was made from the same export. The new cluster therefore takes
// its first number from the time of the restore (docs/design.md#restores).

/** The range of the time of a restore, in milliseconds since 1970: from 2021 to 2087. */
export const RESTORE_TIME = { min: 1_609_459_200_000, max: 3_692_217_600_000 } as const;

/** The start of 2020, which has the number 0. Results depend on this constant and on the next two. */
const ORIGIN_MILLIS = 1_577_836_800_000;
const NUMBERS_PER_MILLI = 64;
/**
 * Scales the step down that is added if the export is ahead of the clock, so that 48 bits last for many
 * restores.
 */
const SMALL_STEP_DIVISOR = 1_024;

/**
 * The number after which a restored cluster continues. `exported` is the number of the export's last event.
 */
export function numberAtRestore(restoredAt: number, exported: number): number {
  const byClock = (restoredAt - ORIGIN_MILLIS) * NUMBERS_PER_MILLI;
  return byClock > exported ? byClock : exported + Math.floor(byClock / SMALL_STEP_DIVISOR);
}
