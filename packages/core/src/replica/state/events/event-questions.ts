import type { Digest } from "../../../kernel/ids.ts";
import { textsOfReader } from "../../../service/interface/event-readers.ts";
import type { EventFilter, RoleReader, ServiceEvent } from "../../../service/interface/invocation.ts";
import { ANSWER_BYTES_MAX } from "../../../wire/clients/read-messages.ts";
import { readRoles, writeRoles } from "../../../wire/clients/user-id.ts";
import { DecodeError, Reader } from "../../../wire/reader.ts";
import { decodeUtf8, encodeUtf8 } from "../../../wire/utf8.ts";
import { Writer } from "../../../wire/writer.ts";

/** Maximum size of the key or the prefix in a filter. */
export const FILTER_BYTES_MAX = 1_024;

/** The filter that every event passes. */
export const ALL_EVENTS: EventFilter = { key: new Uint8Array(0), isPrefix: true };

/** An event with its place in the log. The first event of a cluster has the number 1. */
export interface NumberedEvent extends ServiceEvent {
  readonly number: number;
}

/**
 * The clients for which a page is complete (docs/design.md#readers). A page for `everyone` has no bytes if
 * one of its events names readers. A page for a key has the events that the key may read in that epoch. A
 * page without an audience leaves out all events that name readers.
 */
export type Audience =
  "everyone" | { readonly key: Digest; readonly epoch: number; readonly certified?: CertifiedAudience };

/** One key of a user. Its page also has the events for its roles. */
interface CertifiedAudience {
  readonly key: Digest;
  /** The roles are those of a certificate that was not issued before this time. */
  readonly issuedAt: number;
  /** Empty in a request. The replica that makes the question takes them from its state. */
  readonly roles: readonly string[];
}

/** Which of the events `after` + 1 to `last` pass the filter, and are for the audience? */
export interface PageQuestion {
  readonly type: "page";
  readonly filter: EventFilter;
  readonly after: number;
  readonly last: number;
  readonly audience?: Audience | undefined;
}

/**
 * Asks for the events after the one with this number. Null asks for the {@link LogFacts} and the number of
 * the newest event, and "origin" for the number before that of the first event.
 */
export interface EventRequest {
  readonly filter: EventFilter;
  readonly after: number | null | "origin";
  readonly audience?: Audience | undefined;
}

/** A question about the event log. The answer to a question does not change as the log grows. */
export type EventQuestion =
  | PageQuestion
  /** Have the events up to `last` expired? Only "yes" is answered, with no bytes. */
  | { readonly type: "expired"; readonly last: number }
  /** What are the {@link LogFacts}? Answered only if the log has reached `last`. */
  | { readonly type: "facts"; readonly last: number }
  /** Does the first event that was ever emitted have the number `last` + 1? Only "yes" is answered, with no bytes. */
  | { readonly type: "origin"; readonly last: number };

/** Facts about the event log that a reader asks for before its first page of events. */
export interface LogFacts {
  /** The name of the cluster's service; empty if the service has none. */
  readonly service: string;
  /** Whether every client of the cluster may read every event that names no readers. */
  readonly isPublic: boolean;
}

const TYPES = ["page", "expired", "facts", "origin"] as const;
const EVENT_BYTES_MIN = 18;
// The values of the byte that says what a request asks for.
const FACTS = 0;
const PAGE = 1;
const ORIGIN = 2;
// The values of the first byte of an audience.
const EVERYONE = 1;
const ONE_KEY = 2;
const CERTIFIED_KEY = 3;

/** Whether an event's key equals the filter's key, or begins with it if the filter is a prefix. */
export function passes(filter: EventFilter, key: Uint8Array): boolean {
  const { length } = filter.key;
  if (filter.isPrefix ? key.length < length : key.length !== length) return false;
  // Compares from the end, because the keys of one store tend to share their beginning.
  for (let at = length - 1; at >= 0; at -= 1) if (key[at] !== filter.key[at]) return false;
  return true;
}

export function encodeEventRequest({ filter, after, audience }: EventRequest): Uint8Array {
  const out = writeFilter(filter, new Writer(16 + filter.key.length));
  if (typeof after === "number") out.u8(PAGE).u48(after);
  else out.u8(after === null ? FACTS : ORIGIN);
  return writeAudience(audience, out).finish();
}

/** Throws `DecodeError` for malformed bytes, as do all `decode` functions of this file. */
export function decodeEventRequest(bytes: Uint8Array): EventRequest {
  return decodeAll(bytes, (input) => ({
    filter: readFilter(input),
    after: readAfter(input),
    ...readAudience(input),
  }));
}

function readAfter(input: Reader): EventRequest["after"] {
  const kind = input.u8();
  if (kind === PAGE) return input.u48();
  if (kind !== FACTS && kind !== ORIGIN) throw new DecodeError("an unknown request for events");
  return kind === FACTS ? null : "origin";
}

export function encodeEventQuestion(question: EventQuestion): Uint8Array {
  const out = new Writer(32).u8(TYPES.indexOf(question.type)).u48(question.last);
  if (question.type !== "page") return out.finish();
  return writeAudience(question.audience, writeFilter(question.filter, out.u48(question.after))).finish();
}

export function decodeEventQuestion(bytes: Uint8Array): EventQuestion {
  return decodeAll(bytes, (input): EventQuestion => {
    const type = TYPES[input.u8()];
    const last = input.u48();
    if (type === undefined) throw new DecodeError("an unknown question about events");
    if (type !== "page") return { type, last };
    const after = input.u48();
    if (after >= last) throw new DecodeError("a page that covers no event");
    return { type, last, after, filter: readFilter(input), ...readAudience(input) };
  });
}

export function encodeLogFacts({ service, isPublic }: LogFacts): Uint8Array {
  return new Writer()
    .bytes(encodeUtf8(service))
    .u8(isPublic ? 1 : 0)
    .finish();
}

export function decodeLogFacts(bytes: Uint8Array): LogFacts {
  return decodeAll(bytes, (input) => ({ service: decodeUtf8(readBytes(input)), isPublic: input.flag() }));
}

/** Encodes an event as the log stores it. The readers come last, and are no part of a page. */
export function encodeEvent(event: ServiceEvent): Uint8Array {
  const { type, key, data } = event;
  return writeEvent(event, Writer.pooled(12 + type.length + key.length + data.length)).finish();
}

/** Writes what {@link encodeEvent} returns, or an event that is encoded already. */
export function writeEvent(event: ServiceEvent | Uint8Array, out: Writer): Writer {
  if (event instanceof Uint8Array) return out.raw(event);
  const { type, key, data, readers } = event;
  out.bytes(key).bytes(encodeUtf8(type)).bytes(data);
  if (readers !== undefined) for (const text of readers.flatMap(textsOfReader)) out.bytes(encodeUtf8(text));
  return out;
}

/** Decodes an event of the log, with its readers. The key and the data are views of `encoded`. */
export function decodeEvent(encoded: Uint8Array): ServiceEvent {
  const input = new Reader(encoded);
  const event = { key: readBytes(input), type: decodeUtf8(readBytes(input)), data: readBytes(input) };
  const readers: (string | RoleReader)[] = [];
  while (input.remaining > 0) readers.push(decodeUtf8(readBytes(input)) || readRoleReader(input));
  return readers.length === 0 ? event : { ...event, readers };
}

function readRoleReader(input: Reader): RoleReader {
  const role = decodeUtf8(readBytes(input));
  const organisation = decodeUtf8(readBytes(input));
  return organisation === "" ? { role } : { role, organisation };
}

/** The key of an encoded event. */
export function keyOfEvent(encoded: Uint8Array): Uint8Array {
  return readBytes(new Reader(encoded));
}

/** Encodes the answer to a question of the type `page`, from the encoded events by their numbers. */
export function encodeEventPage(events: ReadonlyMap<number, Uint8Array>): Uint8Array {
  let length = 4;
  for (const encoded of events.values()) length += 6 + encoded.length;
  const out = new Writer(length).u32(events.size);
  for (const [number, encoded] of events) out.u48(number).raw(encoded);
  return out.finish();
}

/**
 * Decodes the result of {@link encodeEventPage}. The keys and the data of the events are views of `bytes`.
 */
export function decodeEventPage(bytes: Uint8Array): NumberedEvent[] {
  return decodeAll(bytes, (input) =>
    Array.from({ length: input.count(ANSWER_BYTES_MAX, EVENT_BYTES_MIN) }, () => ({
      number: input.u48(),
      key: readBytes(input),
      type: decodeUtf8(readBytes(input)),
      data: readBytes(input),
    })),
  );
}

export function writeFilter({ key, isPrefix }: EventFilter, out: Writer): Writer {
  return out.bytes(key).u8(isPrefix ? 1 : 0);
}

export function readFilter(input: Reader): EventFilter {
  return { key: input.bytes(FILTER_BYTES_MAX), isPrefix: input.flag() };
}

function writeAudience(audience: Audience | undefined, out: Writer): Writer {
  if (audience === undefined) return out;
  if (audience === "everyone") return out.u8(EVERYONE);
  const { key, epoch, certified } = audience;
  if (certified === undefined) return out.u8(ONE_KEY).digest(key).u48(epoch);
  out.u8(CERTIFIED_KEY).digest(key).u48(epoch);
  return writeRoles(out.digest(certified.key).u48(certified.issuedAt), certified.roles);
}

function readAudience(input: Reader): { readonly audience?: Audience } {
  if (input.remaining === 0) return {};
  const kind = input.u8();
  if (kind === EVERYONE) return { audience: "everyone" };
  if (kind !== ONE_KEY && kind !== CERTIFIED_KEY) throw new DecodeError("an unknown audience of events");
  const audience = { key: input.digest(), epoch: input.u48() };
  if (kind === ONE_KEY) return { audience };
  const certified = { key: input.digest(), issuedAt: input.u48(), roles: readRoles(input) };
  return { audience: { ...audience, certified } };
}

function readBytes(input: Reader): Uint8Array {
  return input.bytes(ANSWER_BYTES_MAX);
}

export function decodeAll<T>(bytes: Uint8Array, read: (input: Reader) => T): T {
  const input = new Reader(bytes);
  const value = read(input);
  input.end();
  return value;
}
