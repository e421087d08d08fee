import type { Digest } from "../../../kernel/ids.ts";
import { subjectOf } from "../../../wire/clients/read-messages.ts";
import type { Hash } from "../../../wire/value.ts";
import type { PagedLog, ReadSource } from "../../base/read-source.ts";

/** The limits for the readers of one replica, at that replica and at each peer. */
export const FOLLOW_LIMITS = {
  readsMax: 16,
  readsPerClientMax: 4,
  unitsPerTick: 48,
  /** Without a renewal, a replica stops following after so many pages or ticks. */
  pages: 64,
  ticks: 100,
} as const;

/** A request for a page of a log. */
export interface PageRequest {
  readonly source: ReadSource;
  readonly log: PagedLog;
  readonly request: Uint8Array;
  readonly position: number;
  /** Equal for the requests that differ only in their position. */
  readonly name: Digest;
}

/** Null for a request that asks for no page. Throws `DecodeError`. */
export function pageRequestOf(source: ReadSource, request: Uint8Array, hash: Hash): PageRequest | null {
  const { log, topic } = source;
  const position = log?.positionOf(request) ?? null;
  if (log === undefined || position === null) return null;
  const first = log.requestAfter(request, 0);
  return { source, log, request: first, position, name: subjectOf(topic, first, hash) };
}

/**
 * Predicts a reader's questions: a page ends after each executed entry that has something for the reader.
 * Replicas execute the same entries, so they predict the same questions, even if they began at different
 * positions and their first pages differ. A wrong prediction costs only a signature.
 */
export class FollowedRead {
  readonly source: ReadSource;
  position = 0;
  readonly #asked: PageRequest;
  #examinedEnd = 0;
  #pages = 0;
  #ticks = 0;

  constructor(asked: PageRequest) {
    this.source = asked.source;
    this.#asked = asked;
  }

  /** The part of the allowed pages or ticks that is used since the last renewal. */
  get used(): number {
    return Math.max(this.#pages / FOLLOW_LIMITS.pages, this.#ticks / FOLLOW_LIMITS.ticks);
  }

  get request(): Uint8Array {
    return this.#asked.log.requestAfter(this.#asked.request, this.position);
  }

  renew(position: number): void {
    this.position = Math.max(this.position, position);
    this.#pages = 0;
    this.#ticks = 0;
  }

  /** Returns the question of the next page and moves past it; null if there is nothing new. */
  advance(): Uint8Array | null {
    const { log } = this.#asked;
    if (log.end() === this.#examinedEnd) return null;
    this.#examinedEnd = log.end();
    const question = this.source.resolve(this.request);
    if (question === null) return null;
    this.position = log.lastOf(question);
    this.#pages += 1;
    return question;
  }

  tick(): void {
    this.#ticks += 1;
  }
}
