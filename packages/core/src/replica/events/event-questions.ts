import type { EventFilter, ServiceEvent } from "../../service/invocation.ts";
import { ANSWER_BYTES_MAX } from "../../wire/read-messages.ts";
import { DecodeError, Reader } from "../../wire/reader.ts";
import { decodeUtf8, encodeUtf8 } from "../../wire/utf8.ts";
import { Writer } from "../../wire/writer.ts";

/** Maximum size of the key or the prefix in a filter. */
export const FILTER_BYTES_MAX = 1_024;

/** The filter that every event passes. */
export const ALL_EVENTS: EventFilter = { key: new Uint8Array(0), isPrefix: true };

/** An event with its place in the log. The first event of a cluster has the number 1. */
export interface NumberedEvent extends ServiceEvent {
  readonly number: number;
}

/**
 * Asks for the events after the one with this number. Null asks for the {@link LogFacts} and the number of
 * the newest event.
 */
export interface EventRequest {
  readonly filter: EventFilter;
  readonly after: number | null;
}

/** A question about the event log. The answer to a question does not change as the log grows. */
export type EventQuestion =
  /** Which of the events `after` + 1 to `last` pass the filter? */
  | { readonly type: "page"; readonly filter: EventFilter; readonly after: number; readonly last: number }
  /** Have the events up to `last` expired? Only "yes" is answered, with no bytes. */
  | { readonly type: "expired"; readonly last: number }
  /** What are the {@link LogFacts}? Answered only if the log has reached `last`. */
  | { readonly type: "facts"; readonly last: number };

/** Facts about the event log that a reader asks for before its first page of events. */
export interface LogFacts {
  /** The name of the cluster's service; empty if the service has none. */
  readonly service: string;
  /** Whether every client of the cluster may read every event. */
  readonly isPublic: boolean;
}

const TYPES = ["page", "expired", "facts"] as const;
const EVENT_BYTES_MIN = 18;

/** Whether an event's key equals the filter's key, or begins with it if the filter is a prefix. */
export function passes(filter: EventFilter, key: Uint8Array): boolean {
  const { length } = filter.key;
  if (filter.isPrefix ? key.length < length : key.length !== length) return false;
  // Compares from the end, because the keys of one store tend to share their beginning.
  for (let at = length - 1; at >= 0; at -= 1) if (key[at] !== filter.key[at]) return false;
  return true;
}

export function encodeEventRequest({ filter, after }: EventRequest): Uint8Array {
  const out = writeFilter(filter, new Writer(16 + filter.key.length));
  return (after === null ? out.u8(0) : out.u8(1).u48(after)).finish();
}

/** Throws `DecodeError` for malformed bytes, as do all `decode` functions of this file. */
export function decodeEventRequest(bytes: Uint8Array): EventRequest {
  return decodeAll(bytes, (input) => ({
    filter: readFilter(input),
    after: input.flag() ? input.u48() : null,
  }));
}

export function encodeEventQuestion(question: EventQuestion): Uint8Array {
  const out = new Writer(32).u8(TYPES.indexOf(question.type)).u48(question.last);
  return (question.type === "page" ? writeFilter(question.filter, out.u48(question.after)) : out).finish();
}

export function decodeEventQuestion(bytes: Uint8Array): EventQuestion {
  return decodeAll(bytes, (input): EventQuestion => {
    const [type, last] = [TYPES[input.u8()], input.u48()];
    if (type === undefined) throw new DecodeError("an unknown question about events");
    if (type !== "page") return { type, last };
    const after = input.u48();
    if (after >= last) throw new DecodeError("a page that covers no event");
    return { type, last, after, filter: readFilter(input) };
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

/** Encodes an event as the log stores it. */
export function encodeEvent({ type, key, data }: ServiceEvent): Uint8Array {
  const name = encodeUtf8(type);
  return Writer.pooled(12 + name.length + key.length + data.length)
    .bytes(key)
    .bytes(name)
    .bytes(data)
    .finish();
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

function writeFilter({ key, isPrefix }: EventFilter, out: Writer): Writer {
  return out.bytes(key).u8(isPrefix ? 1 : 0);
}

function readFilter(input: Reader): EventFilter {
  return { key: input.bytes(FILTER_BYTES_MAX), isPrefix: input.flag() };
}

function readBytes(input: Reader): Uint8Array {
  return input.bytes(ANSWER_BYTES_MAX);
}

function decodeAll<T>(bytes: Uint8Array, read: (input: Reader) => T): T {
  const input = new Reader(bytes);
  const value = read(input);
  input.end();
  return value;
}
