import type { Digest } from "../../kernel/ids.ts";
import type { CertifiedRead, PushFrame, ReadRefusal } from "../../wire/clients/client-reads.ts";
import type { RunObserver } from "./request-observer.ts";

/** What a certified read is about. The topic is part of the signed statement. */
export const ReadTopic = {
  Events: 1,
  History: 2,
  Description: 3,
  Changes: 8,
  Unanimous: 9,
  Live: 12,
  Versions: 13,
  Sealing: 15,
  Push: 16,
  Feed: 17,
} as const;
export type ReadTopic = (typeof ReadTopic)[keyof typeof ReadTopic];

/** Whether a read stays open after this outcome. A client of 0.9.0 gets its pushes as answers to one read. */
export function staysOpen(topic: number, outcome: CertifiedRead | number): boolean {
  return topic === ReadTopic.Push && typeof outcome !== "number";
}

/** The topics that only the readers of the history may read. */
export const HISTORY_TOPICS: readonly number[] = [ReadTopic.History, ReadTopic.Versions];

/**
 * Answers questions about the past, such as "which are the events 7 to 9?". Every correct replica that can
 * answer a question gives the same answer, at any time. So f + 1 signatures over question and answer prove
 * the answer, and need no slot. All methods throw `DecodeError` for malformed input.
 */
export interface ReadSource {
  readonly topic: ReadTopic;
  /** Whether the replica answers alone, with an empty certificate. The reader must verify such an answer itself. */
  readonly isUncertified?: boolean | undefined;
  /** Whether the client, who has proved its key, may get answers to this request. For a user, `signer` is that key. */
  allows(client: Digest, request: Uint8Array, signer?: Digest): boolean;
  /**
   * Turns a client's open-ended request, such as "the events after 6", into a question that this replica can
   * answer. Returns null while there is no new data for the client.
   */
  resolve(request: Uint8Array): Uint8Array | null;
  /**
   * The answer to a question. Returns "later" if this replica has not executed enough slots yet, and
   * "unknown" if this replica no longer has the data or the question exceeds the limits.
   */
  answer(question: Uint8Array): Uint8Array | "later" | "unknown";
  /**
   * The work of answering that does not depend on the answer's size, in units of 0.25 ms. The asker's budget
   * pays for it.
   */
  effort?(question: Uint8Array): number;
  /** Like `effort`, for a source that measures its work: the units since the last call, also without an answer. */
  takeEffort?(): number;
  readonly log?: PagedLog;
}

/** Describes a source whose readers ask for one page after another. A position counts the log's items. */
export interface PagedLog {
  end(): number;
  /** The position after which a request reads; null if it asks for no page. */
  positionOf(request: Uint8Array): number | null;
  /** The request for the same items after another position. */
  requestAfter(request: Uint8Array, position: number): Uint8Array;
  /** The position of a reader that has the answer to this question. */
  lastOf(question: Uint8Array): number;
}

/** One request of a client whose signature the driver has checked. */
export interface ClientRead {
  readonly client: Digest;
  readonly topic: number;
  readonly request: Uint8Array;
  /** Only for a bundle of queries. */
  readonly observer?: RunObserver | undefined;
  /** Takes the answer or a refusal, once unless the read {@link staysOpen}. Must not call the replica. */
  readonly reply: (outcome: CertifiedRead | ReadRefusal) => void;
  /** Takes the pushes of a feed, which ends with a refusal. Absent if the connection cannot carry them. */
  readonly push?: ((frame: PushFrame) => void) | undefined;
}
