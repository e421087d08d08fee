import { failureText } from "../failure-text.ts";

/** Characters of a cause that a message shows. */
const CAUSE_LENGTH_MAX = 300;

/** An entry cannot be read, because its conversion fails. */
export class ConversionError extends Error {
  override readonly name = "ConversionError";
}

/** The key function of an index fails for an entry. */
export class IndexKeyError extends Error {
  override readonly name = "IndexKeyError";
}

/** An index is being built. The same lookup succeeds later. */
export class IndexBuildingError extends Error {
  override readonly name = "IndexBuildingError";
}

/** The text of what a user's function has thrown: equal at all replicas, short, and without control characters. */
export function causeOf(error: unknown): string {
  const text = [...failureText(error)].slice(0, CAUSE_LENGTH_MAX).join("");
  return text.replaceAll(/\p{Cc}/gu, " ") || "the function threw a value that has no text";
}
