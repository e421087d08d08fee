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
  /** Of a query's operations, none runs after those before it have counted this work, or given these bytes. */
  joinedUnitsMax: 250_000,
  joinedBytesMax: 2_097_152,
  unitsPerTick: 12_500,
  keyUnitsPerTick: 8_000,
  /** An account's further watchers of one operation have a pace of their own, and so have a user's. */
  sharedPlaces: 16,
  /** The work of sending one result, and the bytes that add a unit to it. */
  messageUnits: 20,
  sentBytesPerUnit: 512,
  /** After this much work for runs, and this many answers, the replica does other work during the pause. */
  unitsAtOnce: 1_500,
  answersAtOnce: 64,
  pauseMicros: 1_000,
  /** A wait without hints is answered after this many ticks, which shows the client that its feed works. */
  waitTicks: 80,
  /** A replica with more feeds than this answers more rarely, if their clients accept long waits. */
  manyFeeds: 128,
  longWaitTicks: 300,
  /** A feed ends if its client has not waited for this many ticks. */
  abandonedTicks: 200,
  /** A feed also ends if its window of pushes has been full for this many ticks. */
  unreadTicks: 1_200,
} as const;

/** The limits on memory, for `Rooms`. */
export const LIVE_MEMORY: RoomSizes = {
  keys: LIVE_LIMITS.bytesMax,
  key: LIVE_LIMITS.keyBytesMax,
  users: LIVE_LIMITS.usersBytesMax,
  user: LIVE_LIMITS.keyBytesMax,
};
