import type { RoomSizes } from "../../../wire/clients/accounts.ts";

/** What live queries may cost one replica. A tick has 50 ms, and a unit of work is about a microsecond. */
export const LIVE_LIMITS = {
  /** The memory for feeds and queries. The records of what queries have read get as much again, and so do unsent results. */
  bytesMax: 67_108_864,
  keyBytesMax: 16_777_216,
  /** The users of all organisations have this memory beside that of the keys. */
  usersBytesMax: 268_435_456,
  /** What a feed or a query counts beside its operation. */
  overheadBytes: 512,
  /** The results that are kept for further readers, and the operations that count as repeated. */
  cacheBytesMax: 16_777_216,
  recentOperations: 4_096,
  /** A query that reads more entries, members and ranges runs again after every batch. */
  readsMax: 4_096,
  unitsPerTick: 12_500,
  keyUnitsPerTick: 8_000,
  /** An account's further watchers of one operation have a pace of their own, and so have a user's. */
  sharedPlaces: 16,
  /** The work of sending one result, and the bytes that add a unit to it. */
  messageUnits: 80,
  sentBytesPerUnit: 512,
  /** After this much work for runs, and this many answers, the replica does other work during the pause. */
  unitsAtOnce: 1_500,
  answersAtOnce: 64,
  pauseMicros: 1_000,
  /** A feed gets a push without hints after this many ticks, which shows the client that it works. */
  waitTicks: 80,
  /** A replica with more feeds than this does that more rarely. */
  manyFeeds: 128,
  longWaitTicks: 300,
  /** A feed ends if its window has been full for this many ticks, beside the time of its bytes on the slowest link. */
  unreadTicks: 1_200,
  /** A feed gets no further push while this many bytes are not acknowledged. */
  windowBytes: 262_144,
  /** The least that a push counts in the window, so that acknowledgements are rare. */
  pushBytesMin: 4_096,
  /** The same for a push within so many ticks of the last, so that no queue grows at a busy client. */
  frequentPushBytesMin: 65_536,
  frequentTicks: 5,
  /** The earlier hints of a query that wait for a feed which carries no outcomes. */
  skippedHints: 15,
  /** A barrier for syncs is ordered if its poll takes this many ticks, or if a link is down. */
  pollTicks: 40,
  /** After this many ticks without that barrier, twice as many clients are asked to order it, up to the limit. */
  orderTicks: 20,
  orderingClientsMax: 16,
} as const;

/** The limits on memory, for `Rooms`. */
export const LIVE_MEMORY: RoomSizes = {
  keys: LIVE_LIMITS.bytesMax,
  key: LIVE_LIMITS.keyBytesMax,
  users: LIVE_LIMITS.usersBytesMax,
  user: LIVE_LIMITS.keyBytesMax,
};
