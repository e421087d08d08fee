/** Limits on what one command may ask of the replica. Beyond a limit, `emit` or `schedule` throws. */
export const INVOCATION_LIMITS = {
  /** Events of one command. */
  eventsMax: 4096,
  /** Types, keys and data of one command's events together: 1 MiB. */
  eventsBytesMax: 1_048_576,
  /** UTF-16 code units in the type of an event. */
  eventTypeLengthMax: 128,
  /** Commands that one command schedules. */
  schedulesMax: 256,
  /** One scheduled command: 64 KiB. */
  scheduledBytesMax: 65_536,
} as const;
