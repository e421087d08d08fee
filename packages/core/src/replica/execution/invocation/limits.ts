/** Limits on what one command may ask of the replica. Beyond a limit, `emit`, `schedule` or `send` throws. */
export const INVOCATION_LIMITS = {
  /** The maximum number of events that one command emits. */
  eventsMax: 4096,
  /** The maximum total size of the types, keys, data and readers of one command's events: 1 MiB. */
  eventsBytesMax: 1_048_576,
  /** The maximum length of an event's type, in UTF-16 code units. */
  eventTypeLengthMax: 128,
  /** The maximum number of commands that one command schedules. */
  schedulesMax: 256,
  /** The maximum size of one scheduled command: 64 KiB. */
  scheduledBytesMax: 65_536,
  /** The maximum number of messages that one command sends. */
  messagesMax: 256,
  /** The maximum total size of one command's messages: 1 MiB. */
  messagesBytesMax: 1_048_576,
} as const;
