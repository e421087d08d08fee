/** Reasons for rejecting a peer's message. Misbehaviour is counted per peer and never thrown. */
export const Misbehaviour = {
  BadFrame: "bad-frame",
  BadCertificate: "bad-certificate",
  BadShare: "bad-share",
  BadEvidence: "bad-evidence",
  BadValue: "bad-value",
  Equivocation: "equivocation",
  OutsideWatermarks: "outside-watermarks",
  NotForUs: "not-for-us",
  TooManyPulls: "too-many-pulls",
  TooManyRelays: "too-many-relays",
  /**
   * Reported about this replica itself: its trusted subsystem refused to sign, because a counter is ahead of
   * the log. The replica stops voting in that instance.
   */
  CounterAhead: "counter-ahead",
  /**
   * Reported about this replica itself: peers remember actions of this replica that its own data lacks. The
   * replica therefore runs on an old copy of its data, and signs nothing.
   */
  OldMemory: "old-memory",
  WrongResult: "wrong-result",
  /** The peer sent a part of the replicated state that does not match the certified root. */
  WrongState: "wrong-state",
  /**
   * The peer executed the same commands and reached a different state. Either the peer or this replica is
   * faulty, or the service is not deterministic.
   */
  OtherState: "other-state",
} as const;
export type Misbehaviour = (typeof Misbehaviour)[keyof typeof Misbehaviour];
