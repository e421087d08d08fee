import type { Interval } from "@destiny/core/key-value/bytes";
import { type EtcdRange, NUMBER_MAX } from "@destiny/core/key-value/etcd/requests";
import type { KeysResult } from "@destiny/core/key-value/etcd/results";
import { LARGE_VALUE_BYTES_MAX } from "@destiny/core/key-value/limits";
import type { Listed } from "@destiny/core/key-value/results";
import { VOUCH_LIMITS } from "@destiny/core/replica/reads/unanimous/limits";
import { Reader } from "@destiny/core/wire/reader";
import { pause } from "@destiny/system/time/waits";
import { etcdError, GrpcError, Status } from "./errors.ts";
import { estimateCuts } from "./estimated-cuts.ts";
import type { EtcdStore } from "./etcd-store.ts";
import { type KnownCuts, RangeCuts } from "./known-cuts.ts";
import { isWorthDividing, pageBytesOf, sectionsAt, sectionsOf } from "./range-sections.ts";
import type { ReadAhead } from "./read-ahead.ts";
import { transactionPages } from "./released/transaction-pages.ts";

/** Stands in for the values of which only the sizes are known. */
const ZEROS = new Uint8Array(LARGE_VALUE_BYTES_MAX);
/** Members vouch for about this many keys in a tick, beside one page. Further reads would be ordered. */
const KEYS_AHEAD_MAX = 16_000;
/** Only a page with this many keys is the basis of an estimate. Larger entries are divided by their sizes. */
const SAMPLE_KEYS_MIN = 1_000;

/** With `hasOnlySizes`, each value has its true length but not its bytes. */
type Page = KeysResult & { readonly hasOnlySizes?: true };

/** What the ranges of one call share. */
interface RangeContext {
  readonly store: EtcdStore;
  readonly call: { readonly isOver: boolean };
  readonly ahead: ReadAhead;
  readonly known: KnownCuts;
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
    const { store, known } = this.#context;
    const found = new RangeCuts(store.timing.runningMillis());
    let entryBytes = 0;
    let cuts: Uint8Array[] = [];
    const count = (page: Page): void => {
      // A section does not know how many keys precede it.
      const entries = page.entries.slice(0, this.#keysLeft);
      this.count += page.count;
      entryBytes = pageBytesOf(page) / (page.entries.length || 1);
      cuts = this.#cutsAfter(page);
      if (page !== this.#first && !page.hasOnlySizes) found.onPage(entries, store.timing.runningMillis());
      visit({ ...page, entries });
    };
    const visitor = { visit: count, sizesSuffice };
    const mayDivide = (): boolean => store.rules.keptHistory && sizesSuffice?.() !== true;
    const advance = async (rest: EtcdRange): Promise<EtcdRange | null> => {
      if (!mayDivide()) return this.#advance(rest, visitor);
      if (!isWorthDividing(rest, entryBytes)) return this.#advanceByEstimate(rest, cuts, visitor);
      return this.#advanceInSections(await this.#advanceAndDivide(rest, visitor), visitor);
    };
    try {
      count(this.#first);
      let rest = restOf({ ...this.#step, revision: this.#revision }, this.#first);
      if (rest !== null && mayDivide()) rest = await this.#advanceAsBefore(rest, visitor);
      while (rest !== null) rest = await advance(rest);
      known.keep(this.#step, found);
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

  /** How many more keys `all` may list. */
  get #keysLeft(): number {
    return Math.max(0, this.#step.take - this.count);
  }

  /** The estimated ends of the pages that follow a full page of small entries. */
  #cutsAfter(page: Page): Uint8Array[] {
    const { entries, next } = page;
    if (page === this.#first || next === null || page.hasOnlySizes || entries.length < SAMPLE_KEYS_MIN)
      return [];
    const keys = entries.map(({ key }) => key);
    return estimateCuts(keys, Math.floor(Math.min(KEYS_AHEAD_MAX, this.#keysLeft) / keys.length));
  }

  /** Visits the sections that the last read of this range has found, if several can be read at once. */
  async #advanceAsBefore(step: EtcdRange, visitor: Visitor): Promise<EtcdRange | null> {
    const { known, ahead } = this.#context;
    const before = known.take(this.#step);
    if (before === undefined) return step;
    ahead.assume(before.pageMillis);
    return ahead.roomFor(1) === 0
      ? step
      : await this.#advanceInSections(sectionsAt(step, before.cuts), visitor);
  }

  /** Sections of small entries use up a tick's work at the members, so further pages wait for the next tick. */
  async #advanceByEstimate(
    step: EtcdRange,
    cuts: readonly Uint8Array[],
    visitor: Visitor,
  ): Promise<EtcdRange | null> {
    const { store, ahead } = this.#context;
    const sections = sectionsAt(step, cuts.slice(0, ahead.roomFor(cuts.length)));
    const [began, countBefore] = [store.timing.runningMillis(), this.count];
    const rest = await this.#advanceInSections(sections, visitor);
    const share = Math.min(1, (this.count - countBefore) / KEYS_AHEAD_MAX);
    const millis = Math.ceil(began + (share * VOUCH_LIMITS.tickMicros) / 1000 - store.timing.runningMillis());
    if (rest !== null && sections.length > 1 && millis > 0) await pause(store.timing, millis);
    return rest;
  }

  /** Visits adjacent sections up to the first page of the last one, and returns the rest of the range. */
  async #advanceInSections(sections: readonly EtcdRange[], visitor: Visitor): Promise<EtcdRange | null> {
    const { end } = this.#step.keys;
    // Once sizes suffice, one page has those of many sections.
    const reads = sections.map((section) => async () => ({
      section,
      page: visitor.sizesSuffice?.() === true ? null : await this.#request(section),
    }));
    for await (const read of this.#context.ahead.inOrder(reads)) {
      const section = { ...read.section, take: this.#keysLeft };
      if (read.page === null) return { ...section, keys: { start: section.keys.start, end } };
      visitor.visit(read.page);
      const rest = restOf(section, read.page);
      // The loop would hold this page while it waits for the next.
      read.page = null;
      if (read.section === sections.at(-1)) return rest;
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
    if (step.take === 0) return this.#page(step);
    return wantsSizes && step.withValues !== false
      ? this.#page(step, true)
      : ahead.timed(this.#page(step), pageBytesOf);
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
