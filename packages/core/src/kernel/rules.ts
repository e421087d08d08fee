/**
 * Feature levels. A change to results, state digests or messages applies only in epochs of its level. A cluster of
 * the last release therefore replays its log as it executed the log, and its replicas agree while they are upgraded.
 *
 * Level N is the behaviour of version 0.N.0.
 */

/** The highest level that this version supports. New clusters get this level. */
export const NEWEST_FEATURE_LEVEL = 10;
/** The lowest level that this version executes. It still reads and verifies what lower levels have stored. */
export const OLDEST_FEATURE_LEVEL: number = NEWEST_FEATURE_LEVEL - 1;

/** For each rule, the lowest level that has the rule. */
const FIRST_LEVEL = {
  /** All parts of the state are in one sorted tree. Level 9 has a hashed trie, and an ordered tree below it. */
  oneTree: 10,
  /** An epoch records the level at which the service's version came into force. Level 9 cannot read that. */
  versionLevels: 10,
  /** A quota keeps a reserve from each party, and a plain state has a limit. Level 9 lets one caller fill both. */
  reserves: 10,
  /** A call is charged for the deleted entries of maps and sets, for the nodes of generated code, and for powers. */
  countsEngineWork: 10,
  /** An ordered query that is found to keep data of the state runs in new modules. */
  freshQueries: 10,
  /**
   * A request without a session gets large values, and a page of events without an audience has binary keys. Level 9
   * withholds both, because libraries before 0.5.0 could not decode them.
   */
  uniformReads: 10,
  /** A new cluster's identity and handovers have only the digest of the founding data. Level 9 cannot read that. */
  foundingDigests: 10,
  /** Readers may ask where a restore has moved the first event. Level 9 cannot decode that question. */
  eventOrigin: 10,
  /** A command may ask that its idempotency key stay for a day where there is room. Level 9 finds it malformed. */
  spareKeys: 10,
  /** The results of a bundle are hashed as one if its session asks for that. Level 9 has a leaf for each result. */
  joinedResults: 10,
  /** New events are stored in segments. Level 9 stores them in groups of 32. */
  eventSegments: 10,
  /** Commands send messages to the organisations' gateways. Level 9 has no such part of the state. */
  outgoingMessages: 10,
  /** A version comes into force only if it passes `flawOfNewVersion`. This follows the level of the version. */
  checkedVersions: 10,
  /**
   * A command fails if it keeps an unchecked sealed argument, cancels another caller's command by an id of its argument,
   * takes an attachment without a schema, or emits an event without readers in a service with roles. An upload to a
   * service with sealed attachments states its kind. This follows the level of the version.
   */
  guardedCalls: 10,
  /** A service has the built-ins of Node 26, with the time zones of IANA 2026f. A realm follows the level of the version. */
  node26Language: 10,
  /** The distance between checkpoints grows with the state up to 1 GiB, also where units of work set the distance. */
  distantCheckpoints: 10,
  /** Collections store binary rows, and a call searches and counts an entry once. Level 9 cannot read those rows. */
  binaryRows: 10,
  /** An index can have several keys for one entry, and a range takes `startsWith`. */
  searches: 10,
  /** A range can end at the cursor `until`, and its page then has a `span`. */
  pageEnds: 10,
  /** An entry stays in the share of its creator. At level 9, it moves to whoever has enlarged it last. */
  lastingOwners: 10,
  /** Work that fails while no client waits stays in the state, and commands can recur. Level 9 only logs a failure. */
  keptFailures: 10,
  /** A service can declare jobs. */
  jobs: 10,
  /** Scheduled commands have a token bucket of their own. At level 9, a chain of them can take every turn of its account. */
  scheduledBuckets: 10,
  /** A live query gets the agreed time without a slot. Replicas of level 9 leave it to ordered reads. */
  liveTime: 10,
} as const;

/**
 * The behaviours on which all replicas of an epoch must agree. There is one such record for each feature
 * level.
 */
export type Rules = { readonly level: number } & { readonly [Name in keyof typeof FIRST_LEVEL]: boolean };

/** Anything that names a feature level, such as an epoch's parameters. */
export type Level = { readonly featureLevel?: number | undefined } | undefined;

function rulesAt(level: number): Rules {
  const switches = Object.entries(FIRST_LEVEL).map(([name, first]) => [name, level >= first]);
  return Object.freeze({ level, ...Object.fromEntries(switches) });
}

const OLDEST_RULES = rulesAt(OLDEST_FEATURE_LEVEL);
const NEWEST_RULES = rulesAt(NEWEST_FEATURE_LEVEL);

/** The rules of an epoch that this version executes. */
export function rulesOf({ featureLevel = OLDEST_FEATURE_LEVEL }: Level = {}): Rules {
  return featureLevel > OLDEST_FEATURE_LEVEL ? NEWEST_RULES : OLDEST_RULES;
}
