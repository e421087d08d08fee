import type { Interval } from "@destiny/core/key-value/bytes";
import { type Cut, listedBytesOf } from "@destiny/core/key-value/etcd/range-cuts";
import { type EtcdRange, NUMBER_MAX } from "@destiny/core/key-value/etcd/requests";
import type { KeysResult } from "@destiny/core/key-value/etcd/results";
import { LARGE_VALUE_BYTES_MAX } from "@destiny/core/key-value/limits";
import type { Listed } from "@destiny/core/key-value/results";
import { Reader } from "@destiny/core/wire/reader";
import { etcdError, GrpcError, Status } from "./errors.ts";
import type { EtcdStore } from "./etcd-store.ts";
import type { ReadAhead } from "./read-ahead.ts";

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

/**
 * Takes the pages of a range in their order. The next page waits for a promise that `visit` returns.
 * `sizesSuffice` is asked before each page is requested.
 */
interface Visitor {
  readonly visit: (page: Page) => unknown;
  readonly sizesSuffice?: (() => boolean) | undefined;
}

/** A range without a revision has lost the revision of its first page. The call can be repeated. */
export class OvertakenError extends GrpcError {
  constructor() {
    super(Status.Unavailable, "the store has changed too much while the range was read: repeat the call");
  }
}

/** The request for a range's first page, whose answer says where the next pages begin. */
export function firstPageOf(range: EtcdRange): EtcdRange {
  return { ...range, withCuts: true };
}

/** Reads the pages of a range at the revision of its first page. */
export class RangePages {
  /** The number of keys that `all` has visited. */
  count = 0;
  readonly #context: RangeContext;
  readonly #step: EtcdRange;
  readonly #first: KeysResult;
  readonly #revision: number;

  constructor(context: RangeContext, step: EtcdRange, first: KeysResult) {
    this.#context = context;
    this.#step = step;
    this.#first = first;
    this.#revision = step.revision || first.revision;
  }

  /** Visits the pages in their order. `sizesSuffice` is asked before each further page. */
  async all(visit: Visitor["visit"], sizesSuffice?: () => boolean): Promise<void> {
    let cuts: readonly Cut[] = [];
    const count = (page: Page): unknown => {
      this.count += page.count;
      // The keys are views of the whole page.
      cuts = page.cuts?.map(({ key, take }) => ({ key: new Uint8Array(key), take })) ?? [];
      return visit(page);
    };
    const visitor = { visit: count, sizesSuffice };
    try {
      await count(this.#first);
      let rest = restOf({ ...this.#step, revision: this.#revision }, this.#first);
      while (rest !== null) {
        const isDivided: boolean = rest.take > 0 && sizesSuffice?.() !== true;
        rest = await (isDivided
          ? this.#advanceInSections(sectionsAt(rest, cuts), visitor)
          : this.#advance(rest, visitor));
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
    for (let rest = whole; rest !== null;) rest = await this.#advance(rest, visitor);
  }

  /** Visits one page, and returns the rest of the range. */
  async #advance(step: EtcdRange, visitor: Visitor): Promise<EtcdRange | null> {
    const page = await this.#request(step, visitor.sizesSuffice?.());
    await visitor.visit(page);
    return restOf(step, page);
  }

  /** Visits adjacent sections up to the first page of the last one, and returns the rest of the range. */
  async #advanceInSections(sections: readonly EtcdRange[], visitor: Visitor): Promise<EtcdRange | null> {
    const { end } = this.#step.keys;
    // Once sizes suffice, one page has those of many sections.
    const reads = sections.map((section) => async () => ({
      section,
      page:
        visitor.sizesSuffice?.() === true
          ? null
          : await this.#request({ ...section, withCuts: section === sections.at(-1) }),
    }));
    for await (const read of this.#context.ahead.inOrder(reads)) {
      const { section } = read;
      if (read.page === null) return { ...section, keys: { start: section.keys.start, end } };
      await visitor.visit(read.page);
      const rest = restOf(section, read.page);
      // The loop would hold this page while it waits for the next.
      read.page = null;
      if (section === sections.at(-1)) return rest;
      await this.#read(rest, visitor);
    }
    return null;
  }

  #request(step: EtcdRange, wantsSizes = false): Promise<Page> {
    const { store, call, ahead } = this.#context;
    if (call.isOver) return Promise.reject(etcdError("stopped"));
    if (step.take === 0) return readPage(store, step);
    return wantsSizes && step.withValues !== false
      ? readPage(store, { ...step, withValues: "sizes" })
      : ahead.timed(readPage(store, step), pageBytesOf);
  }

  #lossOfRevision(): GrpcError {
    return this.#step.revision === 0 ? new OvertakenError() : etcdError("compacted");
  }
}

/** A page outlasts the compaction of its revision while the changes are still stored. */
async function readPage(store: EtcdStore, step: EtcdRange): Promise<Page> {
  const { answer } = await store.ask({ ...step, type: "page" }, "transaction");
  const page = answer.results[0] as KeysResult;
  return step.withValues === "sizes"
    ? { ...page, entries: page.entries.map(withZeros), hasOnlySizes: true }
    : page;
}

/** The last section has all keys from the last cut on. */
function sectionsAt(range: EtcdRange, cuts: readonly Cut[]): EtcdRange[] {
  return [{ key: range.keys.start, take: range.take }, ...cuts].map(({ key, take }, index) => ({
    ...range,
    keys: { start: key, end: cuts[index]?.key ?? range.keys.end },
    take,
  }));
}

function pageBytesOf({ entries }: Page): number {
  return entries.reduce((sum, { key, value }) => sum + listedBytesOf(key, value.length), 0);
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
