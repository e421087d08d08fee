import type { Outcome } from "../../wire/clients/reply.ts";
import { CONVERSION_FAILED } from "../interface/background-work.ts";
import { readFailure } from "../values/failure-details.ts";
import { failureText } from "../values/failure-text.ts";
import { type RefusalKind, refusal } from "../values/refusal.ts";

type OfIndex = { readonly collection: string; readonly index: string };

/** Characters of a cause that a message shows. */
const CAUSE_LENGTH_MAX = 300;

/** A lookup is refused while its index is being built. The same lookup succeeds later. */
export const indexBuilding: RefusalKind<OfIndex> = refusal("INDEX_BUILDING");
/** A lookup is refused because its index lacks failed entries. */
export const indexIncomplete: RefusalKind<OfIndex> = refusal("INDEX_INCOMPLETE");
/** The key function of an index fails for an entry. */
export const indexKeyFailed: RefusalKind<OfIndex> = refusal("INDEX_KEY_FAILED");
/** Another entry has the key, in the collection or in a unique index. */
export const duplicateKey: RefusalKind<Pick<OfIndex, "collection"> & Partial<OfIndex>> =
  refusal("DUPLICATE_KEY");
/** An entry cannot be read, because its conversion fails. */
export const conversionFailed: RefusalKind<Pick<OfIndex, "collection">> = refusal(CONVERSION_FAILED);

/**
 * By the code of a refusal: after how many milliseconds a scheduled command runs again. Failed entries wait
 * for a repair.
 */
const RETRY_MILLIS: ReadonlyMap<string | undefined, number> = new Map([
  [indexBuilding.code, 1_000],
  [indexIncomplete.code, 60_000],
  [conversionFailed.code, 60_000],
]);

/**
 * After how long a scheduled command with this outcome runs again; undefined if it does not. No client could
 * repeat such a command, so it would otherwise be lost because of an unfinished conversion.
 */
export function retryMillisOf(outcome: Outcome): number | undefined {
  return outcome.ok ? undefined : RETRY_MILLIS.get(readFailure(outcome.text ?? "").refusal?.code);
}

/**
 * The text of what a user's function has thrown: equal at all replicas, short, and without control
 * characters.
 */
export function causeOf(error: unknown): string {
  const text = [...failureText(error)].slice(0, CAUSE_LENGTH_MAX).join("");
  return text.replaceAll(/\p{Cc}/gu, " ") || "the function threw a value that has no text";
}
