import { isWellFormed } from "../../wire/utf8.ts";
import { checkOptions } from "../values/counted-options.ts";
import { countSize } from "../values/function-guard.ts";
import { SIZE_STEPS } from "../values/work.ts";

/** The maximum number of readers of one event. */
const READERS_MAX = 256;
/** The maximum length of a reader, in UTF-16 code units. */
const READER_LENGTH_MAX = 128;
const KEY = /^[0-9a-f]{64}$/i;

/** The error for readers in a cluster without the rule `eventReaders`. */
export const NO_READERS = "the readers of an event need a cluster of feature level 5: run destiny upgrade";

/**
 * Adds the cause to the text with which level 4 refuses readers. Replicas of version 0.4.0 must agree on that
 * text, so only a client can extend it.
 */
export function withReadersAdvice(text: string): string {
  return text === "context.emit takes no options" ? `${text}: ${NO_READERS}` : text;
}

/** An event's readers, from `emit`. Options without readers throw, so no mistake publishes it. */
export function readersOf(options: unknown): string[] {
  checkOptions(options, { readers: true }, (message) => new Error(`emit: ${message}`));
  return checkReaders((options as { readonly readers?: unknown }).readers);
}

/** Returns a copy of a list of readers, without repeats and with keys in lower case. Throws for a mistake. */
export function checkReaders(readers: unknown): string[] {
  if (!Array.isArray(readers))
    throw new Error(`emit: readers must be a list of keys or names, not ${describe(readers)}`);
  const { length } = readers;
  if (length === 0) throw new Error("emit: readers is empty, so no client could read the event");
  if (length > READERS_MAX)
    throw new Error(`emit: an event can have at most ${READERS_MAX} readers, not ${length}`);
  countSize(SIZE_STEPS.reader * length);
  const checked = new Set<string>();
  for (let index = 0; index < length; index += 1) {
    const reader: unknown = readers[index];
    if (typeof reader !== "string")
      throw new Error(`emit: readers[${index}] must be a client's key or name, not ${describe(reader)}`);
    if (reader === "" || reader.length > READER_LENGTH_MAX || !isWellFormed(reader))
      throw new Error(`emit: readers[${index}] must be a text of 1 to ${READER_LENGTH_MAX} whole characters`);
    checked.add(KEY.test(reader) ? reader.toLowerCase() : reader);
  }
  return [...checked];
}

function describe(value: unknown): string {
  return value === undefined || value === null ? String(value) : `a value of the type ${typeof value}`;
}
