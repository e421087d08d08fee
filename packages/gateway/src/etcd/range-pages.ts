import type { Interval } from "@destiny/core/service/key-value/bytes";
import { type EtcdRange, NUMBER_MAX } from "@destiny/core/service/key-value/etcd/requests";
import type { KeysResult } from "@destiny/core/service/key-value/etcd/results";
import { LARGE_VALUE_BYTES_MAX } from "@destiny/core/service/key-value/limits";
import type { Listed } from "@destiny/core/service/key-value/results";
import { Reader } from "@destiny/core/wire/reader";
import { etcdError, GrpcError, Status } from "./errors.ts";
import type { EtcdStore } from "./etcd-store.ts";
import { isWorthDividing, pageBytesOf, sectionsOf } from "./range-sections.ts";
import type { ReadAhead } from "./read-ahead.ts";
import { transactionPages } from "./released/transaction-pages.ts";

/** Stands in for the values of which only the sizes are known. */
const ZEROS = new Uint8Array(LARGE_VALUE_BYTES_MAX);

/** With `hasOnlySizes`, each value has its true length but not its bytes. */
type Page = KeysResult & { readonly hasOnlySizes?: true };

/** What the ranges of one call share. */
interface RangeContext {
  readonly store: EtcdStore;
  readonly call: { readonly isOver: boolean };
  readonly ahead: ReadAhead;
}

/** Takes the pages of a range in their order. `sizesSuffice` is asked before each page is requested. */
interface Visitor {
  readonly visit: (page: Page) => void;
  readonly sizesSuffice?: (() => boolean) | undefined;
}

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
  readonly #context: RangeContext;
  readonly #step: EtcdRange;
  readonly #first: KeysResult;
  readonly #revision: number;

  constructor(context: RangeContext, step: EtcdRange, first: KeysResult) {
    const { store } = context;
    this.#page = store.rules.keptHistory ? keptPages(store) : transactionPages(store);
    this.#context = context;
    this.#step = step;
    this.#first = first;
    this.#revision = step.revision || first.revision;
  }

  /** Visits the pages in their order. `sizesSuffice` is asked before each further page. */
  async all(visit: (page: Page) => void, sizesSuffice?: () => boolean): Promise<void> {
    let entryBytes = 0;
    const count = (page: Page): void => {
      this.count += page.count;
      entryBytes = pageBytesOf(page) / (page.entries.length || 1);
      visit(page);
    };
    const visitor = { visit: count, sizesSuffice };
    const hasSizes = this.#context.store.rules.keptHistory;
    try {
      count(this.#first);
      let rest = restOf({ ...this.#step, revision: this.#revision }, this.#first);
      while (rest !== null) {
        const divides = hasSizes && isWorthDividing(rest, entryBytes) && sizesSuffice?.() !== true;
        rest = await (divides ? this.#advanceInSections(rest, visitor) : this.#advance(rest, visitor));
      }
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
      await this.#read(step, { visit: ({ entries }) => found.push(...entries.filter(isWanted)) });
      return found;
    };
    const entries = await readAt(this.#revision).catch((error: unknown) =>
      isCompacted(error) ? readAt(0) : Promise.reject(error),
    );
    if (entries.length !== count) throw this.#lossOfRevision();
    return entries;
  }

  /** Holds no page while it waits for the next, because many calls may wait. */
  async #read(whole: EtcdRange | null, visitor: Visitor): Promise<void> {
    for (let rest = whole; rest !== null; ) rest = await this.#advance(rest, visitor);
  }

  /** Visits one page, and returns the rest of the range. */
  async #advance(step: EtcdRange, visitor: Visitor): Promise<EtcdRange | null> {
    const page = await this.#request(step, visitor.sizesSuffice?.());
    visitor.visit(page);
    return restOf(step, page);
  }

  /** Visits the pages of all keys that one page of sizes lists, and returns the rest of the range. */
  async #advanceInSections(step: EtcdRange, visitor: Visitor): Promise<EtcdRange | null> {
    const sections = await this.#advanceAndDivide(step, visitor);
    // Once sizes suffice, one page has those of many sections.
    const reads = sections.map((section) => async () => ({
      section,
      page: visitor.sizesSuffice?.() === true ? null : await this.#request(section),
    }));
    for await (const read of this.#context.ahead.inOrder(reads)) {
      const { section } = read;
      if (read.page === null) return { ...section, keys: { start: section.keys.start, end: step.keys.end } };
      visitor.visit(read.page);
      const rest = restOf(section, read.page);
      // The loop would hold this page while it waits for the next.
      read.page = null;
      if (section === sections.at(-1)) return rest;
      await this.#read(rest, visitor);
    }
    return null;
  }

  /** Visits one page, and reads the sizes meanwhile. A range that ends with this page does not wait for them. */
  async #advanceAndDivide(step: EtcdRange, visitor: Visitor): Promise<EtcdRange[]> {
    const sizes = this.#context.ahead.begin(() => this.#request(step, true));
    try {
      const rest = await this.#advance(step, visitor);
      return rest === null ? [] : sectionsOf(rest, (await sizes?.result)?.entries ?? []);
    } finally {
      sizes?.release();
    }
  }

  #request(step: EtcdRange, wantsSizes = false): Promise<Page> {
    const { call, ahead } = this.#context;
    if (call.isOver) return Promise.reject(etcdError("stopped"));
    if (step.withValues === false || step.take === 0) return this.#page(step);
    return wantsSizes ? this.#page(step, true) : ahead.timed(this.#page(step), pageBytesOf);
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
