import { OperationFailedError } from "@destiny/client/calls/operation-result";
import { CURSOR_REMEDY } from "@destiny/core/service/collections/page-cursor";
import type { CollectionPage } from "@destiny/core/service/interface/collection-types";
import type { Json } from "@destiny/core/service/values/canonical-json";
import { type Outcome, OutcomeCode } from "@destiny/core/wire/clients/reply";
import { badArgument, DestinyError } from "../errors.ts";

/** The range of one page of a live list. A cursor that is null sets no bound. */
export interface PageRange {
  readonly after: Json;
  readonly until: Json;
  /** Zero counts as one, and keeps the page from being merged. */
  readonly limit: number;
}

export interface ListPage {
  readonly entries: readonly unknown[];
  /** The number of entries before the query has filtered them. */
  readonly size: number;
  readonly middle: Json;
  /** Null if the page has its whole range. */
  readonly next: Json;
}

export interface FailedPage {
  readonly error: unknown;
  /** Undefined if other ranges would not help. */
  readonly cause?: "large page" | "large list" | "cursor" | undefined;
}

/** The texts by which replicas say that one call is above a limit of size or work. */
const ABOVE_LIMIT = /the result has \d+ bytes, and may have|the call has exceeded its limit of \d+ units/;

export function isSameCursor(one: unknown, other: unknown): boolean {
  return JSON.stringify(one) === JSON.stringify(other);
}

/** Throws unless the result of the query is the page of this range. */
export function checkedPage(result: unknown, range: PageRange, query: string): ListPage {
  const { entries, more, next = null, span }: Partial<CollectionPage<Json, Json>> = Object(result);
  const flaw = (text: string): DestinyError => badArgument(`${query} cannot be a live list: ${text}`);
  if (!Array.isArray(entries) || typeof more !== "boolean" || (more && next === null))
    throw flaw("it must return a page of a collection or index, as { ...page, entries }");
  if (!span)
    throw flaw(
      "its page has no span. Its schema must keep until, it must pass that to page(), and return { ...page, entries }",
    );
  for (const name of ["after", "until"] as const)
    if (!isSameCursor(span[name], range[name]))
      throw flaw(`it ignores ${name}. Its schema must keep ${name}, and it must pass that to page()`);
  if (more && isSameCursor(next, range.after)) throw flaw("it has changed the next of its page");
  return { entries, size: span.size, middle: span.middle, next: more ? next : null };
}

export function failedPage(outcome: Outcome, error: unknown, query: string): FailedPage {
  if (outcome.ok || !(error instanceof OperationFailedError)) return { error };
  const { code, text } = outcome;
  if (code === OutcomeCode.ResultTooLarge)
    return { error, cause: text === undefined ? "large page" : "large list" };
  const { message } = error;
  if (ABOVE_LIMIT.test(message)) return { error, cause: "large page" };
  if (message.includes(CURSOR_REMEDY)) return { error, cause: "cursor" };
  if (message.includes('there is no option "until"'))
    return {
      error: new DestinyError("UNSUPPORTED", "a live list needs a cluster at feature level 10", {
        cause: error,
      }),
    };
  if (code === OutcomeCode.InvalidArguments && /\b(after|until|limit)\b/.test(message)) {
    const advice = `for a live list, ${query} must take after and until, each a cursor or null, and any limit. A cursor is a text in an index, and a key in a collection`;
    return { error: badArgument(`${message}: ${advice}`) };
  }
  return { error };
}
