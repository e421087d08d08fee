import type { Interval } from "@destiny/core/service/key-value/bytes";
import { type EtcdRange, NUMBER_MAX } from "@destiny/core/service/key-value/etcd/requests";
import type { KeysResult } from "@destiny/core/service/key-value/etcd/results";
import { LARGE_VALUE_BYTES_MAX } from "@destiny/core/service/key-value/limits";
import type { Listed } from "@destiny/core/service/key-value/results";
import { Reader } from "@destiny/core/wire/reader";
import { etcdError, GrpcError, Status } from "./errors.ts";
import type { EtcdStore } from "./etcd-store.ts";
import { transactionPages } from "./released/transaction-pages.ts";

/** Stands in for the values of which only the sizes are known. */
const ZEROS = new Uint8Array(LARGE_VALUE_BYTES_MAX);

/** With `hasOnlySizes`, each value has its true length but not its bytes. */
type Page = KeysResult & { readonly hasOnlySizes?: true };

/** A range without a revision has lost the revision of its first page. The call can be repeated. */
export class OvertakenError extends GrpcError {
  constructor() {
    super(Status.Unavailable, "the store has changed too much while the range was read: repeat the call");
  }
}

/** Reads the pages of a range at the revision of its first page. */
export class RangePages {
  /** The number of keys that `all` has visited. */
  count = 0;
  readonly #page: (step: EtcdRange, wantsSizes?: boolean) => Promise<Page>;
  readonly #call: { readonly isOver: boolean };
  readonly #step: EtcdRange;
  readonly #first: KeysResult;
  readonly #revision: number;

  constructor(store: EtcdStore, call: { readonly isOver: boolean }, step: EtcdRange, first: KeysResult) {
    this.#page = store.rules.keptHistory ? keptPages(store) : transactionPages(store);
    this.#call = call;
    this.#step = step;
    this.#first = first;
    this.#revision = step.revision || first.revision;
  }

  /** Visits the pages in their order. `sizesSuffice` is asked before each further page. */
  async all(visit: (page: Page) => void, sizesSuffice?: () => boolean): Promise<void> {
    const count = (page: Page): void => {
      this.count += page.count;
      visit(page);
    };
    try {
      count(this.#first);
      await this.#read(restOf({ ...this.#step, revision: this.#revision }, this.#first), count, sizesSuffice);
    } catch (error) {
      throw isCompacted(error) ? this.#lossOfRevision() : error;
    }
  }

  /**
   * Reads the `count` selected keys of an interval once more. After a compaction the newest revision serves,
   * if none of them has changed.
   */
  async again(keys: Interval, count: number, isSelected: (entry: Listed) => boolean): Promise<Listed[]> {
    const isWanted = (entry: Listed): boolean =>
      entry.revisions.modRevision <= this.#revision && isSelected(entry);
    const readAt = async (revision: number): Promise<Listed[]> => {
      const found: Listed[] = [];
      const step = { ...this.#step, keys, revision, take: NUMBER_MAX };
      await this.#read(step, ({ entries }) => found.push(...entries.filter(isWanted)));
      return found;
    };
    const entries = await readAt(this.#revision).catch((error: unknown) =>
      isCompacted(error) ? readAt(0) : Promise.reject(error),
    );
    if (entries.length !== count) throw this.#lossOfRevision();
    return entries;
  }

  /** Holds no page while it waits for the next, because many calls may wait. */
  async #read(
    whole: EtcdRange | null,
    visit: (page: Page) => void,
    sizesSuffice?: () => boolean,
  ): Promise<void> {
    const advance = async (step: EtcdRange): Promise<EtcdRange | null> => {
      if (this.#call.isOver) throw etcdError("stopped");
      const page = await this.#page(step, step.withValues && sizesSuffice?.());
      visit(page);
      return restOf(step, page);
    };
    for (let rest = whole; rest !== null; ) rest = await advance(rest);
  }

  #lossOfRevision(): GrpcError {
    return this.#step.revision === 0 ? new OvertakenError() : etcdError("compacted");
  }
}

/** These pages outlast the compaction of their revision while the changes are still stored. */
function keptPages(store: EtcdStore) {
  return async (step: EtcdRange, wantsSizes = false): Promise<Page> => {
    const withValues = wantsSizes ? "sizes" : step.withValues;
    const { answer } = await store.ask({ ...step, type: "page", withValues }, "transaction");
    const page = answer.results[0] as KeysResult;
    return wantsSizes ? { ...page, entries: page.entries.map(withZeros), hasOnlySizes: true } : page;
  };
}

function restOf(step: EtcdRange, { next, count }: KeysResult): EtcdRange | null {
  if (next === null) return null;
  const start = next.length === 0 ? step.keys.start : new Uint8Array(next);
  return { ...step, keys: { start, end: step.keys.end }, take: Math.max(0, step.take - count) };
}

function withZeros({ key, revisions, value: size }: Listed): Listed {
  return { key, revisions, value: ZEROS.subarray(0, new Reader(size).u32()) };
}

function isCompacted(error: unknown): boolean {
  return error instanceof GrpcError && error.message === etcdError("compacted").message;
}
