import {
  ALL_EVENTS,
  decodeEventPage,
  decodeEventQuestion,
  decodeLogFacts,
  encodeEventRequest,
  type LogFacts,
  type NumberedEvent,
} from "@destiny/core/replica/events/event-questions";
import { ReadTopic } from "@destiny/core/replica/reads/read-source";
import type { EventFilter } from "@destiny/core/service/invocation";
import { sameBytes } from "@destiny/core/wire/reply";
import type { CertifiedReader } from "../certified-reader.ts";

type Reader = Pick<CertifiedReader, "read">;

/** What f + 1 replicas have certified about the events `after` + 1 to `last`. */
export interface EventPage {
  readonly after: number;
  readonly last: number;
  /** Those that pass the filter; null if the events have expired. */
  readonly events: readonly NumberedEvent[] | null;
  readonly bytes: number;
}

/**
 * The facts about the log, and the number of an event that exists: the newest, unless the replica that answers is behind or lies. Rejects
 * as `CertifiedReader.read`, also if this client may not read with this filter.
 */
export async function readLogFacts(
  reader: Reader,
  filter: EventFilter = ALL_EVENTS,
  signal?: AbortSignal,
): Promise<LogFacts & { readonly newest: number }> {
  const accepts = (question: Uint8Array): boolean => decodeEventQuestion(question).type === "facts";
  const read = await reader.read(ReadTopic.Events, encodeEventRequest({ filter, after: null }), {
    signal,
    accepts,
  });
  return { ...decodeLogFacts(read.answer), newest: decodeEventQuestion(read.question).last };
}

/** The page that begins exactly after the event `after`, as soon as there is one. */
export async function readEventPage(
  reader: Reader,
  { filter, after }: { readonly filter: EventFilter; readonly after: number },
  signal: AbortSignal,
): Promise<EventPage> {
  const accepts = (bytes: Uint8Array): boolean => {
    const question = decodeEventQuestion(bytes);
    if (question.type !== "page") return question.type === "expired" && question.last > after;
    const { key, isPrefix } = question.filter;
    return question.after === after && isPrefix === filter.isPrefix && sameBytes(key, filter.key);
  };
  const read = await reader.read(ReadTopic.Events, encodeEventRequest({ filter, after }), {
    signal,
    accepts,
  });
  const { type, last } = decodeEventQuestion(read.question);
  return {
    after,
    last,
    events: type === "page" ? decodeEventPage(read.answer) : null,
    bytes: read.answer.length,
  };
}
