import type { Entries } from "../../state-tree/state-tree.ts";
import type { Outcome } from "../../wire/clients/reply.ts";
import type { Request } from "../../wire/clients/request.ts";
import type { EventFilter, Invocation } from "./invocation.ts";

/** How the replica continues a command that has called `Invocation.requestStep`. */
export interface CommandSteps {
  /** The command that runs one step. It requests the next step, if there is one. */
  readonly command: Uint8Array;
  /** A round begins no further step after this many units of work. */
  readonly roundWork: number;
  /**
   * In a state up to this size, the steps change the same pages again and again. A round then has this limit,
   * and only the last round brings the next checkpoint nearer.
   */
  readonly smallState?: { readonly bytesMax: number; readonly roundWork: number } | undefined;
  /** While the service's state has this key, its entries show a half-done command and must not be proven. */
  readonly unfinishedKey: Uint8Array;
}

/** How much of the revision log stays. */
export interface Retention {
  readonly bytesKept: number;
  /**
   * The newest compacted changes stay stored up to this size, for the watches and ranges that are under way.
   */
  readonly compactedBytesKept: number;
}

/** The past changes that a service keeps among its entries. It is valid until those entries change. */
export interface KeptRevisions {
  readonly storedBytes: number;
  /** The part of `storedBytes` that is not compacted. */
  readonly countedBytes: number;
  needsTrim(retention: Retention): boolean;
  /** Frees a bounded part of what exceeds the retention. */
  trim(retention: Retention): void;
}

/** Selects among the changes whose events have the numbers `after` + 1 to `last`. */
export interface ChangeSpan {
  readonly filter: EventFilter;
  /** Whether the changes come with the values that they have replaced. */
  readonly withValues: boolean;
  readonly after: number;
  readonly last: number;
}

/** The selected changes up to the event `last`. No later change has a revision up to `through`. */
export interface ChangePage {
  readonly last: number;
  readonly through: number;
  /** The same bytes whenever the same span is read. */
  readonly encoded: Uint8Array;
}

/** Reads a service's revision log outside the order. It is valid until the service's entries change. */
export interface PastChanges {
  /** The newest revision that gets no further changes. */
  readonly revision: number;
  /** Reads as much of an executed span as fits one page. Undefined if the revision log lacks its beginning. */
  read(span: ChangeSpan, workMax: number): ChangePage | undefined;
}

/** Lets members agree on a result that names a present revision, which writes to other keys raise. */
export interface ReadRevisions {
  /** The present revisions, and whether each change of a key up to them has emitted its event. */
  now(restoreMark: number): { readonly revisions: readonly number[]; readonly hasAllEvents: boolean };
  /** Overwrites the present revision in a result with 0, and returns its index; undefined if it stays. */
  erase(query: Uint8Array, result: Uint8Array): number | undefined;
  /** For a query whose revision was erased: whether a change of one of these keys can change the rest. */
  dependsOn(query: Uint8Array, keys: readonly Uint8Array[]): boolean;
}

/**
 * What the replica does differently for the store, for collections and for other services, at one feature
 * level. Traits decide results, so a change needs a feature level.
 */
export interface ServiceTraits {
  /**
   * The time that the service reads and schedules by. The `lease` time leaves out steps of the clocks, and
   * outages.
   */
  readonly clock: "agreed" | "lease";
  /** A number that calls of the same function share. It decides no result, only which batches get a time. */
  readonly kindOf: (call: Uint8Array) => number;
  /** Is given the requests that execute next, if their keys are known beforehand. It decides no result. */
  readonly readAhead?: (requests: readonly Pick<Request, "operations">[]) => void;
  /** Replaces the usual limits on the size of an operation, a result and an event. */
  readonly largeBytesMax?: number | undefined;
  /** Whether a reader that names no audience gets the events with this key. It gets all if this is absent. */
  readonly suitsOldLibrary?: ((eventKey: Uint8Array) => boolean) | undefined;
  /** Replaces the usual limit on one client's scheduled commands. */
  readonly scheduledMax?: number | undefined;
  readonly revisions?: ReadRevisions | undefined;
  readonly steps?: CommandSteps | undefined;
  /** Whether an entry is users' data. The quota refuses no growth of others, which a deletion or a read may cause. */
  isData(key: Uint8Array): boolean;
  /** The size of what indexes store for an entry. It follows from the entry alone, and counts in its payers' shares. */
  readonly indexBytesOf?: ((key: Uint8Array, value: Uint8Array) => number) | undefined;
  /** Whether the quota can refuse the events of a command that stores no data. */
  readonly countsLoneEvents: boolean;
  /** Null if the service keeps no revision log yet. */
  revisionsIn?(entries: Entries): KeptRevisions | null;
  /** Null unless records of feature level 9 can be moved now. A step moves a bounded number of them. */
  oldRecordsIn?(entries: Entries): { step(): void } | null;
  /** Null while the service has no revision log that clients may read. */
  changesIn?(entries: Entries, context: Pick<Invocation, "restoreMark" | "work">): PastChanges | null;
  /** Whether a repeat of the command under its idempotency key executes again. */
  isTemporary(outcome: Outcome, command: Uint8Array): boolean;
  /** Whether the text of a failure asks for the operation again, in a request of its own. */
  needsOwnRequest(text: string | undefined): boolean;
  /** After how long a scheduled command with this outcome runs again; undefined if it does not. */
  retryMillisOf(outcome: Outcome): number | undefined;
  /**
   * The command that runs at once in place of a scheduled one whose caller is removed or loses a right; null
   * if the scheduled command stays.
   */
  readonly earlyCommandOf?: (scheduled: Uint8Array, isRemoved: boolean) => Uint8Array | null;
  /** Whether an import has closed the service to other calls. */
  isImporting?(): boolean;
}

/** An operation has changed nothing, and must run again after the last step of an unfinished command. */
export class StepsPending extends Error {}
