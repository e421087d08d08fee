import type { Sequencing } from "@destiny/client/session/queue/sequencing";
import { bytesOf, deletionOf, rangeOf, transactionOf } from "@destiny/client/store/parse-transaction";
import {
  encodeRequest,
  hasShortResult,
  needsIndex,
  onlyReads,
  SHORT_RESULT_BYTES,
  type StoreRequest,
  type TransactionRequest,
} from "@destiny/core/key-value/requests";
import { decodeResult, type StoreResult } from "@destiny/core/key-value/results";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { decodeUtf8 } from "@destiny/core/wire/utf8";
import type { Call } from "../call.ts";
import { DestinyError } from "../errors.ts";
import type { CallOptions, Operation, Reading } from "../transport.ts";
import { badArgument, callOptionsOf, checkNames, requestOf } from "./arguments.ts";
import { acquireLock } from "./lock.ts";
import {
  CALL_NAMES,
  DELETE_RANGE_NAMES,
  PAGES_NAMES,
  PUT_NAMES,
  RANGE_NAMES,
  READ_NAMES,
  TRANSACTION_NAMES,
} from "./option-names.ts";
import { PagesAhead } from "./pages-ahead.ts";
import { expected, leaseOf, transactionResultOf } from "./results.ts";
import type {
  Changes,
  Conditions,
  Entry,
  Lease,
  Lock,
  LockOptions,
  Page,
  PagesOptions,
  PutOptions,
  RangeDeletion,
  RangeOptions,
  ReadOptions,
  Transaction,
  TransactionOptions,
  TransactionResult,
  Value,
  ValueOf,
  WatchOptions,
} from "./types.ts";
import { StillIndexing, untilIndexed } from "./until-indexed.ts";
import { type OpenEvents, Watch } from "./watch.ts";

/** One call: the names of the options that it takes, its request, and how its result reads. */
interface Asked<Request, T> {
  readonly names: Readonly<Record<string, true>>;
  request(): Request;
  read(result: StoreResult, request: Request): T;
}

/** The calls of the key-value store beyond the plain put, get and delete. */
export abstract class Store {
  /**
   * What the store is known to keep. Until then reads are sent as commands, because a query cannot make the
   * store keep anything.
   */
  readonly #keeps = { revisions: false, index: false };

  /**
   * The leases whose revocation this connection has asked for and not yet seen end. A renewal must not
   * overtake that call.
   */
  readonly #revoking = new Set<number>();

  abstract execute<T>(prepare: () => Operation, reading: Reading<T>, options?: CallOptions): Call<T>;

  protected abstract readonly openEvents: OpenEvents;

  /** A key with its value and revisions, and the store's revision. */
  getEntry<const O extends ReadOptions = ReadOptions>(
    key: string,
    options?: O,
  ): Call<{ readonly entry: Entry<ValueOf<O>> | undefined; readonly revision: number }> {
    return this.#ask("getEntry", options, {
      names: READ_NAMES,
      request: () => requestOf({ type: "get", key }),
      read: (result, request) => {
        const { results, revision } = transactionResultOf<ValueOf<O>>(result, request, options);
        return { entry: expected(results[0], "get").entry, revision };
      },
    });
  }

  /**
   * One page of a range. The first range on a store with many keys waits until the store has built its index.
   */
  range<const O extends RangeOptions = RangeOptions>(options?: O): Call<Page<ValueOf<O>>> {
    return this.#ask("range", options, {
      names: RANGE_NAMES,
      request: () => requestOf(rangeOf(options)),
      read: (result, request) => {
        const { results, revision } = transactionResultOf<ValueOf<O>>(result, request, options);
        const { entries, more, next } = expected(results[0], "range");
        return { entries, more, next, revision };
      },
    });
  }

  /** All pages of a range. Each page is read at a revision of its own. */
  async *pages<const O extends PagesOptions = RangeOptions>(options?: O): AsyncGenerator<Page<ValueOf<O>>> {
    checkNames("range", options, PAGES_NAMES);
    const { readAhead = false, ...rest }: PagesOptions = options ?? {};
    if (typeof readAhead !== "boolean") throw badArgument('range: the option "readAhead" is true or false');
    const read = (each: RangeOptions | undefined) => this.#page(each as O | undefined);
    // A copy lacks inherited options.
    let page = await read("readAhead" in (options ?? {}) ? rest : options);
    yield page;
    if (readAhead && page.more) return yield* new PagesAhead(read, rest).after(page);
    while (page.more) {
      page = await read({ ...rest, after: page.next });
      yield page;
    }
  }

  /** All entries of a range, page by page. `limit` is the size of a page. */
  async *entries<const O extends PagesOptions = RangeOptions>(
    options?: O,
  ): AsyncGenerator<Entry<ValueOf<O>>> {
    for await (const page of this.pages(options)) yield* page.entries;
  }

  /** Deletes the keys of a range at once. `more` says that the `limit` has left keys in the range. */
  deleteRange(
    options: RangeDeletion & CallOptions,
  ): Call<{ readonly deleted: number; readonly more: boolean; readonly revision: number }> {
    return this.#ask("deleteRange", options, {
      names: DELETE_RANGE_NAMES,
      request: () => requestOf(deletionOf(options)),
      read: (result) => {
        const { results, revision } = expected(result, "transaction");
        const { deleted, more } = expected(results[0], "deleteRange");
        return { deleted, more, revision };
      },
    });
  }

  /**
   * Sets a key's value, or with null deletes the key, if the key is as expected. Gives whether it was.
   * `expect` is the former value, null or undefined for an absent key, or conditions such as
   * `{ modRevision: 7 }`.
   */
  compareAndSwap(
    key: string,
    expect: Value | Conditions | null | undefined,
    value: Value | null,
    options?: PutOptions,
  ): Call<boolean> {
    return this.#ask("compareAndSwap", options, {
      names: PUT_NAMES,
      request: () => {
        const step = value === null ? { delete: key } : { put: key, value, lease: options?.lease };
        return transactionOf({ compare: [{ ...conditionsOf(expect), key }], success: [step] }, false);
      },
      read: (result) => expected(result, "transaction").succeeded,
    });
  }

  /**
   * Compares, and executes one of two lists of steps, all at once. A transaction that is refused changes
   * nothing.
   */
  transaction<const O extends TransactionOptions = TransactionOptions>(
    transaction: Transaction,
    options?: O,
  ): Call<TransactionResult<ValueOf<O>>> {
    return this.#ask("transaction", options, {
      names: TRANSACTION_NAMES,
      request: () => transactionOf(transaction, options?.revisions),
      read: (result, request) => transactionResultOf<ValueOf<O>>(result, request, options),
    });
  }

  /**
   * Takes a lease, which ends `ttlMillis` after its last renewal. Only this client may renew it, revoke it
   * and attach keys.
   */
  grantLease(ttlMillis: number, options?: CallOptions): Call<Lease> {
    const request = (): StoreRequest => ({ type: "grant", ttlMillis });
    return this.#ask("grantLease", options, { names: CALL_NAMES, request, read: leaseOf });
  }

  /**
   * Renews a lease once, ahead of this connection's calls that wait to be sent. Rejects with the code
   * `LEASE_NOT_FOUND` if the lease has ended.
   */
  keepAlive(lease: number, options?: CallOptions): Call<Lease> {
    const request = (): StoreRequest => ({ type: "keepAlive", lease });
    return this.#ask("keepAlive", options, { names: CALL_NAMES, request, read: leaseOf });
  }

  /** Ends a lease, and deletes its keys at once. */
  revokeLease(
    lease: number,
    options?: CallOptions,
  ): Call<{ readonly deleted: number; readonly revision: number }> {
    return this.#ask("revokeLease", options, {
      names: CALL_NAMES,
      request: () => ({ type: "revoke", lease }),
      read: (result) => {
        const { deleted, revision } = expected(result, "revoked");
        return { deleted, revision };
      },
    });
  }

  /** How long a lease has left, and those of its keys that this client may read. */
  timeToLive(lease: number, options?: CallOptions): Call<Lease & { readonly keys: readonly string[] }> {
    return this.#ask("timeToLive", options, {
      names: CALL_NAMES,
      request: () => ({ type: "timeToLive", lease }),
      read: (result) => ({ ...leaseOf(result), keys: expected(result, "lease").keys.map(decodeUtf8) }),
    });
  }

  /**
   * The changes of a key or a prefix in order: verified, with no gap and none twice. The watch ends without
   * an error by its signal and when the connection closes.
   */
  watch<const O extends WatchOptions = WatchOptions>(options?: O): Changes<ValueOf<O>> {
    return new Watch(this, this.openEvents, options);
  }

  /**
   * Waits for a lock. Clients get the lock in the order in which they asked. The lock's keys begin with
   * `name` and a slash.
   */
  lock(name: string, options?: LockOptions): Promise<Lock> {
    return acquireLock(this, name, options);
  }

  /** A put that attaches the key to `options.lease`. */
  protected putWithLease(key: string, value: Value, options: PutOptions): Call<boolean> {
    return this.#ask("put", options, {
      names: PUT_NAMES,
      request: () => requestOf({ type: "put", key, value: bytesOf(value), lease: options.lease as number }),
      read: (result) => expected(expected(result, "transaction").results[0], "put").existed,
    });
  }

  /** A page. A value that fits into no page beside its key is read alone. */
  async #page<O extends RangeOptions>(options: O | undefined): Promise<Page<ValueOf<O>>> {
    try {
      return await this.range(options);
    } catch (error) {
      if (!(error instanceof DestinyError && error.code === "LIMIT_EXCEEDED")) throw error;
      const page = await this.range({ ...options, keysOnly: true, limit: 1 });
      const reading = { ...callOptionsOf(options), as: options?.as };
      const reads = await Promise.all(page.entries.map(({ key }) => this.getEntry(key, reading)));
      return {
        ...page,
        entries: reads.flatMap(({ entry }) => (entry as Entry<ValueOf<O>> | undefined) ?? []),
      };
    }
  }

  #ask<Request extends StoreRequest, T>(
    name: string,
    options: CallOptions | undefined,
    asked: Asked<Request, T>,
  ): Call<T> {
    let request: Request;
    let sequencing: Sequencing | undefined;
    let end: (() => void) | undefined;
    const ended = (): Promise<void> =>
      new Promise((resolve) => {
        end = resolve;
      });
    const prepare = (): Operation => {
      checkNames(name, options, asked.names);
      request ??= asked.request();
      const kind = this.#mayQuery(request) ? OperationKind.Query : OperationKind.Command;
      const bytes = encodeOperation(kind, encodeRequest(request));
      sequencing ??= this.#sequencingOf(request, ended);
      return {
        bytes,
        sequencing,
        onlyReads: onlyReads(request),
        ...(hasShortResult(request) && { resultBytesMax: SHORT_RESULT_BYTES }),
      };
    };
    const decode = (bytes: Uint8Array): T => {
      const result = decodeResult(bytes);
      if (result.type === "indexing") {
        Object.assign(this.#keeps, { revisions: false, index: false });
        throw new StillIndexing();
      }
      if (result.type === "transaction") {
        this.#keeps.revisions ||= result.revision > 0;
        this.#keeps.index ||= needsIndex(request as TransactionRequest);
      }
      return asked.read(result, request);
    };
    const around: Reading<T>["around"] = (attempt, each) =>
      untilIndexed(attempt, each).finally(() => end?.());
    return this.execute(prepare, { encoding: "store", decode, around }, callOptionsOf(options));
  }

  /**
   * Renewals go first. A call that needs the index is repeated until the index is built, so later calls wait
   * for that call.
   */
  #sequencingOf(request: StoreRequest, ended: () => Promise<void>): Sequencing | undefined {
    if (request.type === "keepAlive") {
      const mayRepeat = (): boolean => !this.#revoking.has(request.lease);
      return { isUrgent: mayRepeat(), mayRepeat };
    }
    if (request.type === "revoke") {
      this.#revoking.add(request.lease);
      void ended().then(() => this.#revoking.delete(request.lease));
    }
    if (request.type !== "transaction" || this.#keeps.index || !needsIndex(request)) return undefined;
    return { barrier: { isNeeded: () => !this.#keeps.index, ended: ended() } };
  }

  #mayQuery(request: StoreRequest): boolean {
    if (!onlyReads(request)) return false;
    return (
      request.type !== "transaction" || (needsIndex(request) ? this.#keeps.index : this.#keeps.revisions)
    );
  }
}

function conditionsOf(expect: Value | Conditions | null | undefined): Conditions {
  if (expect === null || expect === undefined) return { exists: false };
  if (typeof expect === "string" || expect instanceof Uint8Array) return { value: expect };
  if (typeof expect === "object") return expect;
  throw badArgument(
    `compareAndSwap expects a value, null or conditions such as { version: 3 }, not a ${typeof expect}`,
  );
}
