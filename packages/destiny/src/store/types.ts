/// <reference lib="esnext.disposable" preserve="true" />
import type { CallOptions } from "../transport.ts";

/** A value to store. Text is stored as UTF-8. */
export type Value = string | Uint8Array;

/** How values are returned. */
export interface ReadOptions extends CallOptions {
  /** `text` unless given. A value that is no text in UTF-8 then fails the call with the code `NOT_TEXT`. */
  readonly as?: "text" | "bytes" | undefined;
}

/** The type of the values that a call with these options returns. */
export type ValueOf<Options> = Options extends { readonly keysOnly: true }
  ? undefined
  : Options extends { readonly as: "bytes" }
    ? Uint8Array
    : string;

/**
 * A key with its value and revisions. A key that was last written before the store kept revisions has the
 * revisions 1 and the version 1.
 */
export interface Entry<V = string> {
  readonly key: string;
  readonly value: V;
  readonly createRevision: number;
  readonly modRevision: number;
  /** 1 when the key is created, and one more with each put. */
  readonly version: number;
  /** The id of the key's lease; 0 for none. */
  readonly lease: number;
}

/**
 * The keys that begin with `prefix`, from `from` on and before `to`, in the order of their bytes in UTF-8.
 */
export interface KeyRange {
  readonly prefix?: string | undefined;
  readonly from?: string | undefined;
  readonly to?: string | undefined;
}

/** Which page of a range to read. */
export interface RangeQuery extends KeyRange {
  /**
   * Most keys of a page: 100 unless given, and at most 1,000. A page ends earlier when its result is full.
   */
  readonly limit?: number | undefined;
  /** The `next` of the previous page. */
  readonly after?: string | undefined;
  readonly reverse?: boolean | undefined;
  readonly keysOnly?: boolean | undefined;
}

/** The options of `range`. */
export interface RangeOptions extends RangeQuery, ReadOptions {}

/** The options of `pages` and `entries`. */
export interface PagesOptions extends RangeOptions {
  /** Reads up to eight pages before the loop asks for them, so a page may lack what the loop has written. */
  readonly readAhead?: boolean | undefined;
}

/** Which keys to delete. To delete all keys, pass the prefix `""`. */
export interface RangeDeletion extends KeyRange {
  /** Deletes only the first so many keys. Without a limit, a range of more than 1,000 keys is refused. */
  readonly limit?: number | undefined;
}

/** Some keys of a range, as they were at one revision. */
export interface Page<V = string> {
  readonly entries: readonly Entry<V>[];
  /** Whether the range has further keys. */
  readonly more: boolean;
  /** If there are further keys, the `after` of the next page. */
  readonly next: string | undefined;
  /** The store's revision. A watch after this revision misses no change. */
  readonly revision: number;
}

/** A value that must be equal, or comparisons that must all hold, such as `{ ">": 3 }`. */
export type Condition<T> = T | { readonly [Operator in "=" | "!=" | "<" | ">"]?: T };

/**
 * Conditions on one key, which must all hold. The numbers of an absent key are 0, and every condition on its
 * value or digest fails.
 */
export interface Conditions {
  readonly value?: Condition<Value>;
  /** SHA-256 of the value, in hexadecimal. */
  readonly digest?: Condition<string>;
  readonly exists?: boolean;
  readonly version?: Condition<number>;
  readonly createRevision?: Condition<number>;
  readonly modRevision?: Condition<number>;
  readonly lease?: Condition<number>;
}

/** One step of a transaction. A step sees the changes of the steps before it. */
export type TransactionStep =
  | { readonly get: string }
  | { readonly range: RangeQuery }
  | { readonly put: string; readonly value: Value; readonly lease?: number | undefined }
  | { readonly delete: string }
  | { readonly deleteRange: RangeDeletion };

/** If all of `compare` holds, then the steps of `success` execute, else those of `failure`. */
export interface Transaction {
  readonly compare?: readonly (Conditions & { readonly key: string })[];
  readonly success?: readonly TransactionStep[];
  readonly failure?: readonly TransactionStep[];
}

/** The options of `transaction`. */
export interface TransactionOptions extends ReadOptions {
  /**
   * With false, a transaction that has no range and compares only values, digests and existence does not make
   * the store keep revisions. While the store keeps none, all revisions and versions in the result are 0.
   */
  readonly revisions?: boolean | undefined;
}

/** The result of one step. In a range with `keysOnly`, the values are undefined. */
export type StepResult<V = string> =
  | { readonly type: "get"; readonly entry: Entry<V> | undefined }
  | ({ readonly type: "range" } & Omit<Page<V>, "revision">)
  | { readonly type: "put" | "delete"; readonly existed: boolean }
  | { readonly type: "deleteRange"; readonly deleted: number; readonly more: boolean };

/** What a transaction did. */
export interface TransactionResult<V = string> {
  /** Whether all comparisons held. */
  readonly succeeded: boolean;
  /**
   * The store's revision after the transaction, which is the `modRevision` of all keys that the transaction
   * wrote.
   */
  readonly revision: number;
  /** One for each step of the branch that executed. */
  readonly results: readonly StepResult<V>[];
}

/** A lease as it was when the call executed. */
export interface Lease {
  readonly id: number;
  readonly ttlMillis: number;
  readonly remainingMillis: number;
}

/** The options of `put`. */
export interface PutOptions extends CallOptions {
  /**
   * The id of a lease of this client. The key is deleted when the lease ends. A put without a lease detaches
   * the key from its lease.
   */
  readonly lease?: number | undefined;
}

/** What to watch: one key, or the keys with a prefix, or without either all keys. */
export interface WatchOptions extends ReadOptions {
  readonly key?: string | undefined;
  readonly prefix?: string | undefined;
  /**
   * The `revision` of a read, or the `cursor` of the last event that was handled. Without it, or with
   * `"now"`, the watch begins at this call. With `"oldest"` it begins with the oldest change that is kept.
   */
  readonly after?: number | "now" | "oldest" | undefined;
  /**
   * Called with a newer cursor when only other keys have changed. Store it like a change's cursor, so that
   * the stored cursor does not expire.
   */
  readonly onProgress?: ((cursor: number) => void) | undefined;
}

/** An open watch. */
export type Changes<V = string> = AsyncIterableIterator<WatchEvent<V>> & {
  /**
   * The newest cursor up to which the watch has yielded every change; undefined until the watch has begun.
   */
  readonly cursor: number | undefined;
};

/** A change of a key. The events of one transaction have the same `revision` and different cursors. */
export type WatchEvent<V = string> = { readonly revision: number; readonly cursor: number } & (
  | ({ readonly type: "put" } & Entry<V>)
  | { readonly type: "delete"; readonly key: string }
);

/** The options of `lock`. */
export interface LockOptions {
  /** How long the lock outlives a holder that has stopped: 10,000 unless given, and at least 1,000. */
  readonly ttlMillis?: number | undefined;
  /** How long to wait for the lock. Without it, the call waits until the lock is free. */
  readonly timeoutMillis?: number | undefined;
  /** Gives up waiting. The signal has no effect on a lock that is held. */
  readonly signal?: AbortSignal | undefined;
}

/** A lock that this client holds. The library renews its lease until the lock is released. */
export interface Lock {
  /**
   * The key that holds the lock. A transaction that compares `{ key, createRevision: token }` succeeds only
   * while the lock is held.
   */
  readonly key: string;
  /** The fencing token, which is higher than that of every earlier holder. */
  readonly token: number;
  /** The id of the lock's lease. Keys that are attached to it are deleted with the lock. */
  readonly lease: number;
  /** Aborts with the code `LOCK_LOST` when the lock is released, is lost, or could not be renewed in time. */
  readonly signal: AbortSignal;
  /** For how long the lock stays this client's without a further renewal; 0 once the signal has aborted. */
  readonly remainingMillis: number;
  /** Gives the lock to the next client. Further calls do nothing. */
  release(): Promise<void>;
  /** For `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}
