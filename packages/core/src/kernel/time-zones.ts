/**
 * The rules of one time zone. An instant is in milliseconds since 1970 in UTC, and a local time is the number that
 * `Date.UTC` gives for the date and time on a clock in this zone.
 */
export interface TimeZone {
  /** The name that all names of this zone share: `Asia/Kolkata` also for `Asia/Calcutta`. */
  readonly primaryName: string;
  /** The milliseconds by which the local time is ahead of UTC at an instant. */
  offsetAt(instant: number): number;
  /** The instants of a local time, the earlier first: none if a change skips that time, and two if one repeats it. */
  instantsOf(localTime: number): number[];
  /** The first instant after this one at which the offset changes. */
  changeAfter(instant: number): number | undefined;
  /** The last instant before this one at which the offset has changed. */
  changeBefore(instant: number): number | undefined;
}

/** Finds a zone by its name in the IANA database, in any letter case. Every replica finds the same rules. */
export type FindTimeZone = (name: string) => TimeZone | undefined;
