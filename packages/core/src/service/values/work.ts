/**
 * Counts the work of operations. A unit is about a microsecond. The count must be equal at all replicas, so
 * it must not depend on caches.
 */
export interface WorkMeter {
  units: number;
  /** The parameter `uncountedCollections`. */
  readonly skipsCollections?: boolean;
  /** Of the running call. Absent if nobody observes calls. */
  usage?: CallUsage | undefined;
}

/** What one run of a function has used, for the operator. It differs between replicas, so no result may depend on it. */
export interface CallUsage {
  /** The function's name in the running version. Undefined if the version has no such function. */
  name: string | undefined;
  millis: number;
  /** Entries of collections whose values were read. */
  rowsRead: number;
  /** The used part of the limit of work, up to 1. Undefined without a limit. */
  workShare: number | undefined;
  /** The counted work without sizes, and with them. Absent where that is not counted. */
  units?: number | undefined;
  withSizes?: number | undefined;
}

/**
 * The costs in units of work (docs/design.md#work-limits). The counts decide when an operation runs, so a change
 * of a cost, or of the accesses that an operation makes, needs a feature level. The divisors are powers of
 * two, so all sums are exact.
 */
export const WORK = {
  operation: 2,
  /** A failed operation costs more, because of its stack trace and its text. */
  failure: 30,
  /** A read of an entry or of a node of an index. */
  read: 2,
  write: 6,
  /** A key that a read of a range of the ordered tree visits. */
  key: 0.25,
  /** A count or sum in the ordered tree. */
  total: 8,
  /** In addition for a sum: each summed field of its collection. */
  summedField: 32,
  /** For the keys and bounds that the ordered tree gets or returns. */
  keyCharactersPerUnit: 64,
  /** An event or a scheduled command. */
  event: 8,
  /** Keeping, repeating or dismissing a failure. */
  settledFailure: 32,
  /** Announcing, taking or erasing an attachment. */
  attachment: 64,
  /** A call of a service that `defineService` made. */
  typedCall: 15,
  readBytesPerUnit: 1_024,
  /** For bytes that are hashed, compared, searched or returned. */
  scannedBytesPerUnit: 256,
  /** For the values and events that a checkpoint must hash and save. */
  storedBytesPerUnit: 128,
  /** For JSON and for the store's requests. */
  decodedBytesPerUnit: 16,
} as const;

/** The costs of accesses that {@link WORK} lacks, in steps of about 10 ns (docs/design.md#metering). */
export const ACCESS_STEPS = {
  /** A method of a collection, or an item of its iterator. */
  collection: 50,
  /** An entry of a page or of an index. */
  listedEntry: 100,
  /** An object or list, an item or member, and a character of a long text, in a value that is checked. */
  container: 30,
  item: 4,
  character: 0.5,
  /** Any operation on an object or list of a plain state. */
  member: 15,
  /** The first access of a call to such an object or list. */
  object: 100,
  /** A change, with its entry in the undo log. */
  change: 100,
  /** A key of such an object that is listed, and therefore sorted. */
  key: 40,
} as const;

/** The costs that grow with the sizes of values. A step is at most 10 ns and 2.7 bytes of memory. */
export const SIZE_STEPS = {
  /** A member of a checked object, and a key in a list of keys that is made or sorted each time. */
  member: 12,
  listedKey: 120,
  /** A character of a text that is only checked, compared or hashed. */
  character: 0.25,
  /** Printing a number that is no safe integer. */
  fraction: 30,
  /** A byte of JSON that is written, and one that is only measured. */
  writtenByte: 3,
  measuredByte: 1,
  /** An object or list of a value that is read from a collection or copied into a plain state. */
  container: 120,
  /** A character of a key, a bound or a cursor. */
  keyCharacter: 2,
  /** A part of a key, or a character that a key escapes. */
  keyPart: 25,
  /** An item of a plain state's list that is visited, and one that is only moved. */
  item: 8,
  movedItem: 0.0625,
  /** In addition for an item of a long list that an insertion moves. */
  displacedItem: 1.5,
  /** Any operation on an object or list of a plain state, and a change. */
  access: 70,
  change: 400,
  /** Listing an object with indexes as keys, for which V8 may keep room for a thousand items. */
  indexRoom: 2_000,
  /** The room for one such item in a new object. */
  itemRoom: 8,
  /** A use of the context. */
  context: 24,
  /** An iterator of a collection or an index. */
  iterator: 300,
  /** A reader of an event. */
  reader: 60,
  /** A character of a sealed value's file that is computed from the label. */
  labelDigit: 8,
  /** The lookup of a scheduled command. */
  cancellation: 400,
  /** A listed failure, and a byte of its argument. */
  failure: 600,
  decodedByte: 40,
  /** A refusal with its stack trace, and a function or collection that is defined during a call. */
  refusal: 4_000,
  definition: 2_000,
  /** Passing an error on through one level of a value. */
  rethrow: 600,
} as const;
