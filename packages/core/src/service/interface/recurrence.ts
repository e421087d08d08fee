/** When a recurring command runs. */
export interface Recurrence {
  /**
   * Minute, hour, day of the month, month and day of the week. `"0 2 1 * *"` is 02:00 on the first of each month,
   * and `L` is a month's last day.
   */
  readonly cron: string;
  /** A name from the IANA database, such as `"Europe/Berlin"` or `"UTC"`. */
  readonly timeZone: string;
}

/** The argument of a recurring command. Its times are milliseconds since 1970. */
export type Occurrence = {
  /** The time for which the command runs. After an outage, `context.now` is later. */
  readonly at: number;
  /** The `at` of the run before, even if that has failed; null in the first run. */
  readonly previous: number | null;
};

/** An internal command that runs by the calendar. */
export interface RecurringCommand extends Recurrence {
  readonly name: string;
}
