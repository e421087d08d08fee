/**
 * Limits in units of work, which are about microseconds. They decide when operations run, so a change needs a
 * feature level.
 */
export const WORK_LIMITS = {
  /** An identity begins no operation while its deficit is this high. The end of a round refills this much. */
  identityMax: 40_000,
  /** The same for all identities together. */
  totalMax: 120_000,
  /** A deficit of this size begins a round, which may end before the identity must wait. */
  earlyRoundDeficit: 20_000,
  /** An identity is alone after this many rounds without a request of another one. */
  aloneRounds: 4,
  /** The work of an identity that is alone is divided by this, so it may do as much as all together. */
  aloneDivisor: 3,
  /** Each entry refills every bucket by this much, so that a light load needs no rounds. */
  perEntry: 4_000,
  /**
   * Entries refill no bucket whose deficit is above this. A client can have many entries ordered while its long
   * operation runs, and they would let the next one run before anybody else's request.
   */
  longDeficit: 80_000,
  /**
   * A new request has one unit free for this many of its bytes, because sending and logging them has already
   * slowed the client.
   */
  freeBytesPerUnit: 32,
  /** An identity's deficit is cut off here. */
  deficitMax: 1_000_000,
  /** No further scheduled command begins in an entry after this much work of scheduled commands. */
  scheduledMax: 120_000,
  /**
   * Only this much of a round's checks of leases costs tokens, so that their owner still gets turns to renew
   * its other leases.
   */
  expiryDeficitMax: 20_000,
  /** The most tokens for a round's steps of a deletion. The rest of the turn is for reads and renewals. */
  deletionStepMax: 30_000,
} as const;

/** How jobs share the execution with calls, in units of work. */
export const JOB_WORK = {
  /** All jobs together in one round. Calls that keep the replicas busy do at least this much between two rounds. */
  perRound: WORK_LIMITS.earlyRoundDeficit as number,
  /** The same while no request has run since their last round. A round costs as much as hundreds of entries. */
  perIdleRound: WORK_LIMITS.totalMax as number,
  /** A job's command gets as many entries as take about this much, within the next two numbers. */
  perCommand: 10_000,
  firstSize: 16,
  sizeMax: 1_000,
  /** The least work of a command. */
  commandMin: 80,
  /** After a command has failed, so many others do not grow. Its entries may have exceeded a limit together. */
  steadyCommands: 8,
} as const;

/** The limits of one account's scheduled commands of one function, in units of work. */
export const QUEUE_LIMITS = {
  /** Other accounts wait for the due commands until these have spent this much. */
  budget: 250_000,
  /** Each millisecond between the times of two commands renews this much of the budget. */
  renewedPerMilli: 25,
  /** What a queue has spent is cut off here. */
  spentMax: 1_000_000,
  /** The least work of a command. It covers taking the command from the schedule. */
  commandMin: 80,
  /** This much of each command's work is divided by `cheapDivisor`, so that many plain deadlines fit. */
  cheapUnits: 500,
  cheapDivisor: 8,
} as const;
