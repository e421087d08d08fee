import { ReadTopic } from "@destiny/core/replica/base/read-source";
import {
  ALL_EVENTS,
  type Audience,
  decodeEventPage,
  decodeEventQuestion,
  decodeLogFacts,
  encodeEventRequest,
  type LogFacts,
  type NumberedEvent,
} from "@destiny/core/replica/state/events/event-questions";
import type { EventFilter } from "@destiny/core/service/interface/invocation";
import type { CertifiedRead } from "@destiny/core/wire/clients/client-reads";
import { sameBytes } from "@destiny/core/wire/clients/reply";
import type { CertifiedReader, ReadOptions } from "../reads/certified-reader.ts";
import { type NewestOptions, readNewest } from "../reads/read-newest.ts";

type Reader = Pick<CertifiedReader, "read">;

/** The events numbered `after` + 1 to `last`, as certified by f + 1 replicas. */
export interface EventPage {
  readonly after: number;
  readonly last: number;
  /** The events that pass the filter; null if the events have expired. */
  readonly events: readonly NumberedEvent[] | null;
  readonly bytes: number;
  /** Whether the page was for everyone, and is empty because one of its events names readers. */
  readonly isRestricted?: boolean;
}

/**
 * Reads the certified facts about the event log, such as the service's name. `newest` is the number of the
 * newest event, or of an older one if the answering replica is behind or faulty. Rejects like
 * `CertifiedReader.read`, also if this client may not read with this filter.
 */
export async function readLogFacts(
  reader: Reader,
  filter: EventFilter = ALL_EVENTS,
  signal?: AbortSignal,
): Promise<LogFacts & { readonly newest: number }> {
  const read = await reader.read(ReadTopic.Events, encodeEventRequest({ filter, after: null }), {
    signal,
    accepts: isFactsQuestion,
  });
  return { ...decodeLogFacts(read.answer), newest: decodeEventQuestion(read.question).last };
}

/**
 * The number of the newest event, which is at least that of one correct replica. Rejects like
 * `CertifiedReader.read`.
 */
export function readNewestEvent(
  reader: CertifiedReader,
  options: Pick<NewestOptions, "signal" | "trusted">,
): Promise<number> {
  return readNewest(reader, ReadTopic.Events, encodeEventRequest({ filter: ALL_EVENTS, after: null }), {
    ...options,
    accepts: isFactsQuestion,
    positionOf: (question) => decodeEventQuestion(question).last,
  });
}

/** The certified number before that of the first event: 0, unless the cluster was restored. */
export async function readOrigin(reader: Reader, filter: EventFilter, signal: AbortSignal): Promise<number> {
  const read = await reader.read(ReadTopic.Events, encodeEventRequest({ filter, after: "origin" }), {
    signal,
    accepts: (question) => decodeEventQuestion(question).type === "origin",
  });
  return decodeEventQuestion(read.question).last;
}

function isFactsQuestion(question: Uint8Array): boolean {
  return decodeEventQuestion(question).type === "facts";
}

/** A request for the events that pass the filter and have a number above `after`. */
interface PageRequest {
  readonly filter: EventFilter;
  readonly after: number;
  readonly audience?: Audience | undefined;
}

/**
 * Resolves with the page that begins directly after the event numbered `after`. Waits until such a page
 * exists.
 */
export async function readEventPage(
  reader: Reader,
  request: PageRequest,
  options: Pick<ReadOptions, "signal" | "within">,
): Promise<EventPage> {
  const accepts = (question: Uint8Array): boolean => isQuestionFor(request, question);
  const read = await reader.read(ReadTopic.Events, encodeEventRequest(request), { ...options, accepts });
  return eventPageOf(request.after, read);
}

/**
 * Whether the answer to this question continues the stream without a gap, or says that its next event has
 * expired. Throws `DecodeError`.
 */
export function isQuestionFor({ filter, after, audience }: PageRequest, bytes: Uint8Array): boolean {
  const question = decodeEventQuestion(bytes);
  if (question.type !== "page") return question.type === "expired" && question.last > after;
  if (!isSameAudience(question.audience, audience)) return false;
  const { key, isPrefix } = question.filter;
  return question.after === after && isPrefix === filter.isPrefix && sameBytes(key, filter.key);
}

function isSameAudience(a: Audience | undefined, b: Audience | undefined): boolean {
  if (typeof a !== "object" || typeof b !== "object") return a === b;
  // The roles are not compared, because the replicas that certify a page vouch for them.
  if (a.certified?.key !== b.certified?.key || a.certified?.issuedAt !== b.certified?.issuedAt) return false;
  return a.key === b.key && a.epoch === b.epoch;
}

/** Decodes the page in a verified read. {@link isQuestionFor} must have accepted the read's question. */
export function eventPageOf(after: number, { question, answer }: CertifiedRead): EventPage {
  const { type, last } = decodeEventQuestion(question);
  const page = { after, last, bytes: answer.length, isRestricted: type === "page" && answer.length === 0 };
  if (type !== "page") return { ...page, events: null };
  return { ...page, events: page.isRestricted ? [] : decodeEventPage(answer) };
}
