import { COLLECTION_LIMITS } from "@destiny/core/service/collections/limits";
import type { Json } from "@destiny/core/service/values/canonical-json";
import { type FailedPage, isSameCursor, type ListPage, type PageRange } from "./list-page.ts";

/** A page is divided above this part of its limit, so that it seldom overflows. */
const FULL = 0.75;
/** Two neighbours are merged if they have less than this part of either limit together. */
const SPARSE = 0.25;

/** What the list shows of its last range, which never has an `until`. */
type End =
  /** Nothing yet: the list reads on until it has so many further entries. */
  | { readonly kind: "filling"; readonly missing: number }
  /** The page, while it ends at this cursor. A list that nobody changes thus needs one subscription. */
  | { readonly kind: "at"; readonly cursor: Json }
  /** Nothing. The page only tells whether more entries follow. */
  | { readonly kind: "hidden" }
  /** Everything, because the list has reached its end. */
  | { readonly kind: "open" };

/** Ranges in place of others. The list is whole if the pages of those others had all their entries. */
interface Revision {
  readonly ranges: readonly PageRange[];
  readonly isWhole: boolean;
}

/** Decides which ranges a live list has (docs/design.md#live-lists). Each begins where the one before ends. */
export class PageRanges {
  /** Another array after each change. */
  ranges: readonly PageRange[] = [];
  readonly #step: number;
  #rangesMax: number;
  #end: End = { kind: "open" };
  #shownCount = 0;
  /** Whether the replicas have left out the last pages, because the list is above their limits. */
  #isCut = false;
  /** Whether the list has had valid cursors since it began. */
  #mayBeginAgain = false;
  /** Whether the list last read on by itself. */
  #isRefilling = false;

  /** `step` is the number of entries that are loaded at a time. */
  constructor(step: number, rangesMax: number) {
    this.#step = step;
    this.#rangesMax = rangesMax;
    this.#begin();
  }

  /** Whether a limit keeps the list from getting further entries. */
  get isFull(): boolean {
    return this.#isCut || this.ranges.length >= this.#rangesMax;
  }

  /** Asks for further entries. Returns false if the list has reached its end, or was already asked for some. */
  extend(): boolean {
    const end = this.#end;
    if (end.kind === "open" || (end.kind === "filling" && !this.#isRefilling)) return false;
    if (end.kind === "filling") this.#end = { kind: "filling", missing: end.missing + this.#step };
    else this.#readOn(this.#step);
    this.#isRefilling = false;
    return true;
  }

  #readOn(count: number): void {
    const end = this.#end;
    const last = this.ranges.at(-1) as PageRange;
    const further = end.kind === "at" ? endedAt(last, end.cursor, count) : [{ ...last, limit: count }];
    this.ranges = [...this.ranges.slice(0, -1), ...further];
    this.#end = { kind: "filling", missing: count };
  }

  /**
   * Takes the results of all ranges in one state, and may change the ranges. Returns what to show, or nothing if that
   * needs the results of the new ranges.
   */
  review(
    results: readonly (ListPage | FailedPage)[],
  ): { entries: unknown[]; more: boolean } | FailedPage | undefined {
    const served = results.filter((each) => !("error" in each && each.cause === "large list"));
    this.#isCut = served.length < results.length;
    const lastAt = this.ranges.length - 1;
    const shown = this.#end.kind === "hidden" ? served.slice(0, lastAt) : served;
    if (!shown.every((each) => "entries" in each)) return this.#recover(shown);
    this.#mayBeginAgain ||= lastAt > 0;

    const wasFilling = this.#end.kind === "filling";
    const end = this.#reviewEnd(served[lastAt]);
    this.#mayBeginAgain ||= this.#end.kind === "at";
    const pages = this.#end.kind === "open" ? shown : shown.slice(0, lastAt);
    const body = this.#balance(pages);
    this.#replace([
      ...body.ranges,
      ...this.ranges.slice(pages.length, lastAt),
      ...(pages.length > lastAt ? [] : end.ranges),
    ]);
    if (!body.isWhole || !end.isWhole) return undefined;
    const entries = shown.flatMap((page) => page.entries);
    // Entries may go as fast as they are read, so the list waits for further ones only once.
    if (this.#refill(entries.length, served[lastAt]) && !wasFilling) return undefined;
    this.#shownCount = entries.length;
    return { entries, more: this.#isCut || this.#end.kind !== "open" };
  }

  /** Ends the list so early that it has this many ranges, and lets it have no more from now on. */
  shorten(count: number): void {
    const { after } = this.ranges[count - 1] as PageRange;
    this.ranges = [...this.ranges.slice(0, count - 1), { after, until: null, limit: 1 }];
    this.#end = { kind: "hidden" };
    this.#rangesMax = count;
  }

  /** A list whose entries have gone, such as a queue of tasks, takes those that follow. Returns whether it does. */
  #refill(count: number, last: ListPage | FailedPage | undefined): boolean {
    const hasMore = this.#end.kind !== "open" && last !== undefined && "entries" in last;
    if (!hasMore || count >= this.#step || this.isFull) return false;
    this.#readOn(this.#step - count);
    this.#isRefilling = true;
    return true;
  }

  #begin(): void {
    const asked = this.#end.kind === "filling" ? this.#end.missing : 0;
    const missing = Math.max(this.#step, this.#shownCount + asked);
    this.ranges = [{ after: null, until: null, limit: Math.min(missing, COLLECTION_LIMITS.pageEntriesMax) }];
    this.#end = { kind: "filling", missing };
    this.#mayBeginAgain = false;
  }

  /** Returns the failure to show, unless other ranges may help. */
  #recover(results: readonly (ListPage | FailedPage)[]): FailedPage | undefined {
    const causes = results.map((each) => ("error" in each ? each.cause : undefined));
    // An index that is built anew has other cursors.
    if (this.#mayBeginAgain && causes.includes("cursor")) return void this.#begin();
    const mayShrink = (at: number): boolean =>
      causes[at] === "large page" && (this.ranges[at] as PageRange).limit > 1;
    const lasting = results.find((each, at): each is FailedPage => "error" in each && !mayShrink(at));
    if (lasting !== undefined) return lasting;
    this.ranges = this.ranges.map((range, at) =>
      mayShrink(at) ? { ...range, limit: range.limit >> 1 } : range,
    );
    return undefined;
  }

  #reviewEnd(page: ListPage | FailedPage | undefined): Revision {
    const end = this.#end;
    const last = this.ranges.at(-1) as PageRange;
    const unchanged = { ranges: [last], isWhole: true };
    if (page === undefined || "error" in page || end.kind === "open") return unchanged;
    if (end.kind === "hidden") {
      if (page.next !== null || page.entries.length > 0) return unchanged;
      this.#end = { kind: "open" };
      return { ranges: [{ ...last, limit: doubled(this.#step) }], isWhole: true };
    }
    if (page.next === null) this.#end = { kind: "open" };
    else if (end.kind === "at" && !isSameCursor(page.next, end.cursor)) {
      this.#end = { kind: "hidden" };
      return { ranges: endedAt(last, end.cursor, 1), isWhole: false };
    } else if (end.kind === "filling" && page.entries.length < end.missing) {
      this.#end = { kind: "filling", missing: end.missing - page.entries.length };
      return { ranges: endedAt(last, page.next, doubled(last.limit)), isWhole: false };
    } else this.#end = { kind: "at", cursor: page.next };
    return unchanged;
  }

  /** Divides and merges the first ranges, which are those of these pages. */
  #balance(pages: readonly ListPage[]): Revision {
    const ranges: PageRange[] = [];
    let sizeBefore = Number.POSITIVE_INFINITY;
    for (const [at, page] of pages.entries()) {
      const range = this.ranges[at] as PageRange;
      const parts = this.#divided(range, page);
      const before = ranges.at(-1) ?? range;
      const limit = Math.min(before.limit, range.limit);
      if (parts.length === 1 && sizeBefore + page.size < SPARSE * limit) {
        ranges.splice(-1, 1, { after: before.after, until: range.until, limit });
        sizeBefore += page.size;
      } else {
        ranges.push(...parts);
        sizeBefore = parts.length === 1 ? page.size : Number.POSITIVE_INFINITY;
      }
    }
    return { ranges, isWhole: pages.every(({ next }) => next === null) };
  }

  #divided(range: PageRange, { size, middle, next }: ListPage): PageRange[] {
    if (next === null)
      return size > Math.max(this.#step, FULL * range.limit) ? halves(range, middle) : [range];
    // A page that has ended before its limit is full of bytes. Its low limit keeps its parts from being merged again.
    const hasEndedEarly = size < range.limit;
    const ofFullPage = range.until === null ? doubled(range.limit) : range.limit;
    return [
      ...halves({ after: range.after, until: next, limit: hasEndedEarly ? size : ofFullPage }, middle),
      // Doubling takes in a burst of entries in few steps.
      { after: next, until: range.until, limit: hasEndedEarly ? range.limit : doubled(range.limit) },
    ];
  }

  #replace(ranges: readonly PageRange[]): void {
    if (ranges.length === this.ranges.length && ranges.every((range, at) => range === this.ranges[at]))
      return;
    this.ranges = ranges;
    if (ranges.length > this.#rangesMax) this.shorten(this.#rangesMax);
  }
}

function doubled(limit: number): number {
  return Math.min(Math.max(2 * limit, 1), COLLECTION_LIMITS.pageEntriesMax);
}

function halves(range: PageRange, middle: Json): PageRange[] {
  if (middle === null) return [range];
  return [
    { ...range, until: middle },
    { ...range, after: middle },
  ];
}

/** Ends the last range at a cursor, with room for further entries, and adds the range that follows. */
function endedAt({ after, limit }: PageRange, cursor: Json, nextLimit: number): PageRange[] {
  return [
    { after, until: cursor, limit: doubled(limit) },
    { after: cursor, until: null, limit: nextLimit },
  ];
}
