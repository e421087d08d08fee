import type { Answer, Arguments } from "@destiny/core/service/calling/call-types";
import type { DestinyError } from "../errors.ts";

/** What a live query shows at one moment. After a failure a result may follow, unless the connection has closed. */
export type LiveSnapshot<T> = (
  | { readonly status: "loading"; readonly value?: undefined; readonly error?: undefined }
  | { readonly status: "ready"; readonly value: T; readonly error?: undefined }
  | { readonly status: "failed"; readonly value?: undefined; readonly error: DestinyError }
) & {
  /**
   * True while the connection cannot follow the cluster, so that the result or the service's refusal may be out of
   * date, or the first result does not come. Absent otherwise.
   */
  readonly isStale?: boolean;
};

/**
 * A query that stays current while it has a listener or a loop. Every result is verified, and is of a later
 * state than the one before. Results in between may be left out. The functions need no `this`.
 */
export interface LiveQuery<T> extends AsyncIterable<T> {
  /** Calls the listener with each new snapshot. Returns the function that removes the listener. */
  readonly subscribe: (listener: (snapshot: LiveSnapshot<T>) => void) => () => void;
  /** The same object until the listeners are called again. Without listeners its status is `loading`. */
  readonly getSnapshot: () => LiveSnapshot<T>;
  /** Always `loading`: what a server renders, and what React must see again while it hydrates. */
  readonly getServerSnapshot: () => LiveSnapshot<T>;
  /**
   * The present result and then each new one, as `for await` on the query gives them. Throws if the query
   * fails. Ends on `break`, by its signal, and when the connection closes.
   */
  readonly values: (options?: { readonly signal?: AbortSignal | undefined }) => AsyncIterableIterator<T>;
}

/** The queries of a service, as `db.live` gives them. */
export type LiveQueries<Queries> = {
  readonly [Name in keyof Queries & string]: (
    ...args: Arguments<Queries[Name]>
  ) => LiveQuery<Answer<Queries[Name]>>;
};

/** The entries that a live list has loaded. All are of one state. */
export interface LoadedPages<Entry> {
  readonly entries: readonly Entry[];
  /** Whether the range has further entries, which `loadMore` adds. */
  readonly more: boolean;
  readonly isLoadingMore: boolean;
}

/** The pages of a query as one live list. No entry is missing or shown twice while entries come, go and move. */
export interface LiveList<Entry> extends LiveQuery<LoadedPages<Entry>> {
  /**
   * Adds at least `limit` entries, or all that are left, and resolves when the list shows them or has failed. Does
   * nothing without a listener or a loop. Rejects only with `LIMIT_EXCEEDED`, if the list cannot grow.
   */
  readonly loadMore: () => Promise<void>;
}

/** The queries of a service that take a range and return its page, as `db.livePages` gives them. */
export type LiveLists<Queries> = {
  readonly [Name in keyof Queries & string as "span" extends keyof Answer<Queries[Name]>
    ? Name
    : never]: ListOf<
    // `NonNullable` would leave `keyof` unresolved for a query with roles, whose argument is in `NoInfer`.
    Exclude<Arguments<Queries[Name]>[0], undefined>,
    Answer<Queries[Name]> extends { readonly entries: readonly (infer Entry)[] } ? Entry : never
  >;
};

type ListOf<Argument, Entry> =
  TakesRange<Argument> extends true
    ? (...argument: OptionalIfEmpty<WithoutCursors<Argument>>) => LiveList<Entry>
    : "the query of a live list must take after, until and limit, and until may be null";

type TakesRange<Argument> = "after" | "until" | "limit" extends keyof Argument
  ? null extends Argument["until" & keyof Argument]
    ? true
    : false
  : false;

type WithoutCursors<Argument> = Argument extends unknown ? Omit<Argument, "after" | "until"> : never;
type OptionalIfEmpty<Argument> =
  Record<never, never> extends Argument ? [argument?: Argument] : [argument: Argument];

/** The queries of a service, as `db.withCursor` gives them. */
export type CursorQueries<Queries> = {
  readonly [Name in keyof Queries & string]: (
    ...args: Arguments<Queries[Name]>
  ) => Promise<{ readonly value: Answer<Queries[Name]>; readonly cursor: string }>;
};
