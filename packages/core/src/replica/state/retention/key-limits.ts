/** Limits on idempotency keys. They affect results, so they must be equal at all replicas. */
export const KEY_LIMITS = {
  /**
   * The maximum size of one identity's keys and outcomes: 2 GiB. All identities together have twice that
   * room.
   */
  shareBytesMax: 2_147_483_648,
  /**
   * While the disks are nearly full, all keys together may still grow to 16 MiB, for the commands that delete
   * data.
   */
  bytesOnFullDisksMax: 16_777_216,
  /** What a key counts in addition to its outcome. */
  keyBytes: 128,
  /** The longest time for which a command may ask its key to be kept: eight days. */
  keepSecondsMax: 691_200,
  /** A spare key stays up to this much longer than it must: 23 hours, which make the usual hour a day. */
  spareSeconds: 82_800,
  /** How long a note is kept: 31 days. No key is kept that long, so this time also marks a group of notes. */
  noteSeconds: 2_678_400,
  /** The maximum size of an operation on a note. */
  noteBytesMax: 65_536,
  /** The maximum number of former identities that one command names. */
  formerMax: 4,
  /** A round of the agreed time deletes about this many expired keys. Further rounds follow at once. */
  deletedPerRoundMax: 1_024,
} as const;
