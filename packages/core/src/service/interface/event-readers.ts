import { isWellFormed } from "../../wire/utf8.ts";
import { checkOptions } from "../values/counted-options.ts";
import { countSize } from "../values/function-guard.ts";
import { SIZE_STEPS } from "../values/work.ts";
import { type Invocation, isGuarded, type RoleReader, takesWaivers } from "./invocation.ts";

/** The maximum number of readers of one event. */
const READERS_MAX = 256;
/** The maximum length of a reader, in UTF-16 code units. */
const READER_LENGTH_MAX = 128;
const KEY = /^[0-9a-f]{64}$/i;

/**
 * An event's readers, from `emit`; undefined if every client gets the event. Options without readers throw, so no mistake
 * publishes it. So do missing options in a guarded version that has `declared` roles.
 */
export function readersOf(
  options: unknown,
  declared: readonly string[] | undefined,
  invocation: Invocation,
): (string | RoleReader)[] | undefined {
  if (options === undefined) {
    if (declared === undefined || !isGuarded(invocation)) return undefined;
    throw new Error(
      `emit: a service with roles says who gets each event: pass { readers: [{ role: ${JSON.stringify(declared[0])} }] } ` +
        "as the third argument, or { anyone: true } for every client",
    );
  }
  if (takesWaivers(invocation) && Object(options).anyone === true) {
    checkOptions(options, { anyone: true }, () => new Error("emit: anyone must be the only option"));
    return undefined;
  }
  checkOptions(options, { readers: true }, (message) => new Error(`emit: ${message}`));
  const readers = checkReaders((options as { readonly readers?: unknown }).readers);
  for (const reader of readers) {
    if (typeof reader === "string" || declared === undefined) continue;
    countSize(SIZE_STEPS.item * declared.length);
    if (!declared.includes(reader.role))
      throw new Error(`emit: the service declares no role "${reader.role}", only ${declared.join(", ")}`);
  }
  return readers;
}

/** Returns a copy of a list of readers, without repeats and with keys in lower case. Throws for a mistake. */
export function checkReaders(readers: unknown): (string | RoleReader)[] {
  if (!Array.isArray(readers))
    throw new Error(`emit: readers must be a list of keys or names, not ${describe(readers)}`);
  const { length } = readers;
  if (length === 0) throw new Error("emit: readers is empty, so no client could read the event");
  if (length > READERS_MAX)
    throw new Error(`emit: an event can have at most ${READERS_MAX} readers, not ${length}`);
  countSize(SIZE_STEPS.reader * length);
  const checked = new Map<string, string | RoleReader>();
  for (let index = 0; index < length; index += 1) {
    const reader: unknown = readers[index];
    const isRole = typeof reader === "object" && reader !== null;
    const copy = (isRole ? checkRole : checkClient)(reader, `emit: readers[${index}]`);
    checked.set(labelOfReader(copy), copy);
  }
  return [...checked.values()];
}

/** A text that is equal only for equal readers. No name or role has a lone surrogate. */
export function labelOfReader(reader: string | RoleReader): string {
  return typeof reader === "string" ? reader : `${reader.role}\ud800${reader.organisation ?? ""}`;
}

/** The texts by which the log stores a reader. A role follows an empty text, which is no client's name. */
export function textsOfReader(reader: string | RoleReader): string[] {
  return typeof reader === "string" ? [reader] : ["", reader.role, reader.organisation ?? ""];
}

function checkClient(reader: unknown, place: string): string {
  if (typeof reader !== "string")
    throw new Error(`${place} must be a client's key or name, not ${describe(reader)}`);
  return KEY.test(checkText(reader, place)) ? reader.toLowerCase() : reader;
}

function checkRole(reader: unknown, place: string): RoleReader {
  countSize(2 * SIZE_STEPS.reader);
  checkOptions(reader, { role: true, organisation: true }, (message) => new Error(`${place}: ${message}`));
  const given = reader as RoleReader;
  const role = checkText(given.role, `${place}.role`);
  // An organisation that is undefined by mistake must not open the event to all organisations.
  if (!("organisation" in given)) return { role };
  return { role, organisation: checkText(given.organisation, `${place}.organisation`) };
}

function checkText(text: unknown, place: string): string {
  if (typeof text === "string" && text !== "" && text.length <= READER_LENGTH_MAX && isWellFormed(text))
    return text;
  throw new Error(`${place} must be a text of 1 to ${READER_LENGTH_MAX} whole characters`);
}

function describe(value: unknown): string {
  return value === undefined || value === null ? String(value) : `a value of the type ${typeof value}`;
}
