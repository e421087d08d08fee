/**
 * Feature levels. A change to results, state digests or messages applies only in clusters whose genesis names
 * its level or a higher one. A cluster that an earlier version created therefore replays its log as it
 * executed the log, and its replicas agree while they run different versions.
 *
 * Level N is the behaviour of version 0.N.0.
 */

/** The highest level that this version supports. New clusters get this level. */
export const NEWEST_FEATURE_LEVEL = 10;
/** The lowest level that this version executes. It still reads and verifies what lower levels have stored. */
export const OLDEST_FEATURE_LEVEL: number = NEWEST_FEATURE_LEVEL - 1;

/** For each rule, the lowest level that has the rule. */
const FIRST_LEVEL = {
  /** The reply to a failed command contains the text of the error. */
  failureTexts: 2,
  /**
   * Every replica sends `Milestones`, so a restarted replica waits for its peers' milestones before it signs.
   */
  milestones: 2,
  /** A full client table evicts the clients with the lowest timestamps instead of refusing new clients. */
  clientEviction: 3,
  /**
   * References inside a command behave as on plain objects, and cannot change the state after the command.
   */
  plainReferences: 3,
  /**
   * Async functions of a service are refused; the clock, randomness, timers and the locale throw in commands;
   * the time zone is UTC.
   */
  guardedCommands: 3,
  /**
   * A proposer logs its certificate in a record of its own instead of logging its batch again. Earlier
   * versions cannot read that log.
   */
  separateCertificates: 3,
  /**
   * Commands get their caller, the agreed time, events and schedules. Replicas certify receipts, events and
   * history.
   */
  applications: 3,
  /**
   * No replica lets a command change a built-in, so a replay need not expect such a command. The built-ins
   * are frozen at every level.
   */
  frozenBuiltIns: 4,
  /** Leases measure elapsed time, which steps of the clocks do not change. */
  elapsedTime: 4,
  /**
   * A restore of the store continues above all earlier revisions. Below this level it continues with the
   * export's next revision, unless the operator asks otherwise.
   */
  newRevisionsAtRestore: 4,
  /**
   * Requests restart a round of clock readings at most once, and readings execute after an entry's results
   * have reached their limit.
   */
  protectedRounds: 4,
  /** One client may use only a share of the room for scheduled commands and deferred requests. */
  clientShares: 4,
  /**
   * Powers, sorting, letter case and the built-ins that Node 20 lacks behave alike on all supported versions
   * of Node.
   */
  portableBuiltIns: 4,
  /** Collections and the context refuse options that they do not know. */
  checkedOptions: 4,
  /** `schedule` returns an id, by which a command can cancel the scheduled command. */
  cancellation: 4,
  /**
   * A member that is `undefined` is dropped from plain data, and the error for a refused value names the
   * value's path.
   */
  undefinedMembers: 4,
  /**
   * An upgrade of the service names the digest of its program. Earlier versions cannot read such a
   * description.
   */
  programDigests: 4,
  /**
   * New clusters get the parameter `checkpointBytes` and a longer checkpoint period. Earlier versions refuse
   * that parameter.
   */
  checkpointsByWork: 4,
  /**
   * The digest of a long batch is computed from the digests of its requests, so a replica hashes each command
   * once.
   */
  batchSummaries: 4,
  /**
   * A request may name a predecessor, before which it does not execute. Earlier versions cannot decode such a
   * request.
   */
  predecessors: 4,
  /**
   * Replicas ask each other how far they have executed, so a gateway's read needs no slot. Earlier versions
   * cannot decode the question.
   */
  polls: 4,
  /**
   * Replicas certify the calls and schemas of their service for `destiny gateway`. Earlier versions refuse
   * the question.
   */
  certifiedDescriptions: 4,
  /**
   * If commit certificates list Ed25519 signatures, the primary's share is also the certificate of its
   * Prepare.
   */
  shareCertificates: 4,
  /**
   * The store takes the requests of etcd's API, and keeps a history of changes from the first such request
   * on.
   */
  etcdRequests: 4,
  /** Short events share entries of the state tree. */
  groupedEvents: 4,
  /**
   * A service checks the version of each call, and tags results, events and scheduled commands with a
   * version.
   */
  serviceVersions: 4,
  /**
   * The text of a failed outcome ends with the code and data of a refusal, or with the versions that do not
   * fit.
   */
  failureDetails: 4,
  /**
   * Collections have indexes and pages, and their entries are converted one by one. Ranges take `after` and
   * `limit`.
   */
  largeCollections: 4,
  /**
   * A change of clients or access rules needs any n − f members to be ready, and ends the leases and deferred
   * requests of removed keys. A cluster that admits anyone can exclude keys, and access rules can be turned
   * on and off.
   */
  clientChanges: 4,
  /** After `revertTo`, an entry for which the reverted conversion fails has its earlier value again. */
  undoneConversions: 5,
  /**
   * A request may belong to a client session, and its proof then covers the request's digest. Earlier
   * versions cannot decode such a request.
   */
  clientSessions: 5,
  /**
   * The `next` of an index's page is bound to its index and range, and a page refuses an `after` from
   * elsewhere.
   */
  boundCursors: 5,
  /**
   * An upgrade checks the indexes that it keeps, and a replica refuses indexes that were edited without a new
   * version.
   */
  checkedIndexes: 5,
  /**
   * Files, the environment, processes and the network throw in commands, unless the service's definition
   * allows them.
   */
  guardedResources: 5,
  /**
   * A function of a service fails even if it catches an error of the guard, and a call is repeated if only
   * its first run may have met the guard or the clock.
   */
  caughtViolations: 5,
  /**
   * Objects of a plain state inherit from `Object.prototype`, and a change to a frozen value of a collection
   * throws outside strict mode too.
   */
  ordinaryObjects: 5,
  /**
   * An upgrade names a digest of all modules that its program loads, packages included. Earlier versions
   * cannot compute that digest.
   */
  loadedDigests: 5,
  /** An epoch may give keys names, which services see. Earlier versions cannot read such a description. */
  clientNames: 5,
  /** An event can name its readers, and a page of events names the clients for which it is complete. */
  eventReaders: 5,
  /** A client can request a checkpoint before the period ends. */
  requestedCheckpoints: 5,
  /** Work is counted, and limited for each request, slot and identity. */
  workLimits: 5,
  /** Outages do not count against leases, and requests do not wait while many leases expire. */
  leaseTime: 5,
  /**
   * Leases have higher limits, shares, chosen ids and lists in pages. A revocation cancels the lease's
   * scheduled check.
   */
  largeLeases: 5,
  /** The state has a quota, and identities may have shares of it. */
  stateQuota: 5,
  /**
   * The store's history has an index, counts against the quota, and stays until a client or the retention
   * compacts it.
   */
  keptHistory: 5,
  /** The replicated state keeps the outcomes of calls that have an idempotency key. */
  idempotencyKeys: 5,
  /**
   * The replicated state does not keep the results of a request whose operations all have the kind `Read`.
   */
  unkeptReads: 5,
  /**
   * The store takes values of 1.5 MiB through etcd's API. Operations, results, events and entries of the
   * state have room for them.
   */
  largeValues: 5,
  /** The store's index has the size of each value that it does not copy. */
  indexedSizes: 5,
  /**
   * A deletion of etcd's API and the end of a lease may leave keys to steps, which remove them at the same
   * revision.
   */
  largeDeletions: 5,
  /** A client can raise the etcd revision, to continue above the revisions of an imported etcd. */
  skippedRevisions: 5,
  /** A key of etcd's API may have any bytes. */
  binaryKeys: 5,
  /** A command with an idempotency key can ask that its first outcome names its slot, as a repeat's does. */
  keyedPositions: 6,
  /** Under one idempotency key, a call of the library gets the outcome of the same call over HTTP, and the reverse. */
  sharedKeyedCalls: 6,
  /** A request may have a budget for its results. Earlier versions cannot decode such a request. */
  resultBudgets: 6,
  /** A round repays a debt of work before its identity must wait, and an identity that is alone has longer turns. */
  earlyTurns: 6,
  /** From the first change of an import to its last, the store refuses all other operations. */
  closedImports: 6,
  /**
   * A deletion in steps takes short values from the index and fills the leaves of the history's index. In a
   * small state its rounds run more steps, and cause no checkpoints.
   */
  bulkDeletions: 6,
  /** Replicas ask each other whether their results differ. Earlier versions cannot decode the question. */
  comparedResults: 6,
  /**
   * For a library before 0.5.0, the store leaves the events of binary keys out, and refuses a transaction
   * whose result has a value that the library cannot decode.
   */
  oldLibraryReads: 6,
  /**
   * Replies, events, history and idempotency records have limits that follow the quota, the shares, the disks
   * and the parameter `retention`. An identity above its share of events, history or log is slowed.
   */
  storageAccount: 6,
  /** The nodes of an index count as the work of searching them, not of parsing them, and new bounds in branches are short. */
  searchedNodes: 6,
  /** The work of commands makes a checkpoint due, as their size does. */
  checkpointsByUnits: 6,
  /** A query can give the cursor of the newest event with its result. */
  queryCursors: 6,
  /** A version of a service has rules of its own, which a higher level leaves as they are (`service-rules.ts`). */
  versionRules: 6,
  /** Replicas certify pages of the store's history, and sign a waiting reader's next pages unasked. */
  followedReads: 6,
  /** A batch can carry readings of clocks, which give its requests the time without a round. */
  batchTime: 6,
  /**
   * A service runs in a realm of its own, and its modules begin anew at each checkpoint. So all members can
   * vouch for a read without a slot, and clients know their host keys.
   */
  serviceRealm: 6,
  /**
   * A context can be spread, collections and their iterators refuse to be listed as objects, and a
   * change to a collection's value after its command fails.
   */
  listableValues: 6,
  /** An epoch may close its history and name auditors. Earlier versions cannot read such a description. */
  historyReaders: 6,
  /** Replicas make the proof of any kept reply again for a client that keeps repeating its request. */
  repeatedProofs: 7,
  /**
   * An epoch records where its service runs and how its storage is limited, and a raise leaves both as they are.
   * Earlier versions cannot read such a description.
   */
  separateSteps: 7,
  /** A description may say on which member's server an auditor's key is. Earlier versions cannot read that. */
  auditorServers: 7,
  /** A service's code in the realm counts its steps and its depth. */
  countedCalls: 7,
  /** A service's due commands run before later calls that do not read the time, and may exceed the quota. */
  deadlines: 7,
  /** Organisations certify the keys of their users. Earlier versions cannot read a description with issuers. */
  certifiedUsers: 7,
  /** A change names a program by the digest of its version file, which also covers how each module is read. */
  versionFiles: 7,
  /** A range of etcd's API can ask where its further pages begin. */
  rangeCuts: 7,
  /** Users' requests and all reads without a slot name their expected caller. Earlier versions cannot decode them. */
  expectedCallers: 8,
  /** A retention may erase the events up to a number. Earlier versions cannot read that. */
  erasedEvents: 8,
  /** A signed-out key stays refused after its record is deleted. */
  lastingSignOuts: 8,
  /** A role can be a reader of an event, and a page for a user states the roles of its key. */
  eventRoles: 8,
  /** Under the rules "0.7", an operation is charged by the sizes of its operands and its result, unless it takes constant time. A value that fits a declarative Zod schema is accepted without a run of Zod. */
  countedSizes: 8,
  /** Other accounts wait for an account's due commands only within a budget of work. */
  scheduledBudgets: 8,
  /** Only rounds repay the debt of a long operation, which also counts for an identity that is alone. */
  longDebts: 8,
  /** The indexes and sums of the next version are built before the switch, and no refusal names a failed entry. */
  preparedVersions: 8,
  /** Colleagues share notes, by which an importer recognises rows that have run. */
  sharedNotes: 8,
  /**
   * A description may record which organisation owns what, and a key that leaves together with a member loses
   * its leases and deferred requests.
   */
  recordedOwners: 8,
  /** A description may have the organisations' keys for sealed values, and a client can ask who holds a key. */
  sealingKeys: 8,
  /** A version that is edited in place has globals of its own, unless the epoch has the parameter `sharedGlobals`. */
  separateGlobals: 8,
  /** Clients announce attachments, replicas report which they hold, and commands take and erase them. */
  attachments: 8,
  /** A process runs no service with an option of Node that changes the language. */
  standardLanguage: 8,
  /** Everyday operations have lower prices, and the parameter `limitsLevel` leaves a version of level 7 room for sizes. */
  keptLimits: 9,
  /** In a large state, `checkpointBytes` counts up to four times. */
  checkpointsByStateSize: 9,
  /** Half as much work makes a checkpoint due, because a restart replays it with code that is not yet optimised. */
  shortReplays: 9,
  /** Small attachments share files, which earlier versions would neither read nor erase. */
  packedAttachments: 9,
  /** An export lacks the uploads that no command has taken, and a restore lets them expire. */
  uploadsEndAtRestore: 9,
  /**
   * Execution waits while five checkpoints are not stable, and a nearly full disk takes checkpoints earlier.
   * Earlier versions execute on, and after a restart sign only checkpoints that a waiting replica never reaches.
   */
  boundedCheckpoints: 9,
  /** A sealed value in an argument must have the label of its file, and a grant replaces one with an equal label. */
  comparedLabels: 9,
  /** Bundles of reads can share one question to the members, and one signature of each member. */
  sharedVouches: 9,
  /** An uploader can reserve an id and cancel its upload, and the uploads of an owner's keys count together. */
  ownedUploads: 9,
  /** A certified description has the uploads that commands take, and the forms and recursions around sealed places. */
  describedUploads: 9,
  /** An argument may have the reference to an attachment that the command does not take. */
  takenReferences: 9,
  /** A definition without `rules` has the rules "0.7". At level 9 it has weaker ones, which this version lacks. */
  defaultRules: 10,
  /** An epoch records the level at which the service's version came into force. Level 9 cannot read that. */
  versionLevels: 10,
  /**
   * A request without a session gets large values, and a page of events without an audience has binary keys. Level 9
   * withholds both, because libraries before 0.5.0 could not decode them.
   */
  uniformReads: 10,
} as const;

/**
 * The behaviours on which all replicas of an epoch must agree. There is one such record for each feature
 * level.
 */
export type Rules = { readonly level: number } & { readonly [Name in keyof typeof FIRST_LEVEL]: boolean };

/** Anything that names a feature level, such as an epoch's parameters. */
export type Level = { readonly featureLevel?: number | undefined } | undefined;

const RULES_BY_LEVEL: readonly Rules[] = Array.from({ length: NEWEST_FEATURE_LEVEL + 1 }, (_, level) => {
  const rules = Object.entries(FIRST_LEVEL).map(([name, first]) => [name, level >= first]);
  return Object.freeze({ level, ...Object.fromEntries(rules) });
});

/**
 * The rules of an epoch. Parameters without a level count as level 1, and a client takes a level of a later
 * version for the newest.
 */
export function rulesOf({ featureLevel = 1 }: Level = {}): Rules {
  return RULES_BY_LEVEL[Math.min(featureLevel, NEWEST_FEATURE_LEVEL)] as Rules;
}
