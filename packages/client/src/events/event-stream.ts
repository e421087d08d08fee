import { COUNTER_MAX } from "@destiny/core/kernel/ids";
import { rulesOf } from "@destiny/core/kernel/rules";
import {
  ALL_EVENTS,
  FILTER_BYTES_MAX,
  type NumberedEvent,
} from "@destiny/core/replica/state/events/event-questions";
import {
  BadCursorError,
  ClosedError,
  CursorTooOldError,
  OtherServiceError,
  ReadRefusedError,
} from "../client-errors.ts";
import type { ClusterDescription } from "../cluster-description.ts";
import { type CertifiedReader, EpochEndedError } from "../reads/certified-reader.ts";
import { PageReader } from "../reads/page-reader.ts";
import { UserRefusedError } from "../users/user-errors.ts";
import { type EventPage, readOrigin } from "./read-log.ts";
import { type NamedFilter, SharedPages } from "./shared-pages.ts";
import type { Waiter } from "./shared-work.ts";
import type { EventStreamOptions } from "./stream-options.ts";

const DONE: IteratorReturnResult<undefined> = { done: true, value: undefined };

/**
 * Iterates over a cluster's events in order: verified, with no gap and no duplicate. The stream holds one
 * page of events, and fetches the next page when the consumer has taken all of them. The stream ends on
 * `return`, when its signal aborts, and when its reader closes. `next` rejects with `CursorTooOldError` if
 * the next event has expired, and with `ReadRefusedError`. The class is not a generator, because a generator
 * costs several times more for each event and cannot be ended while it waits.
 */
export class EventStream<T> implements AsyncIterableIterator<T> {
  readonly #reader: CertifiedReader;
  readonly #pageReader: PageReader;
  readonly #options: EventStreamOptions<T>;
  readonly #filter: NamedFilter;
  #pages: SharedPages | undefined;
  /** The filter with the audience for which the stream asks at present. */
  #asked: NamedFilter;
  /** The description of the epoch for which `#pages` and `#asked` were chosen. */
  #chosenIn: ClusterDescription | undefined;
  /** The number of the last event that the present page covers. */
  #position: number;
  /** Where the stream begins, until it has found that place. Undefined for a stream that begins after a number. */
  #start: "first" | "oldest" | undefined;
  #events: readonly NumberedEvent[] = [];
  #nextEventIndex = 0;
  /**
   * Defined while a call of `next` waits for a page, and settles with that call. Later calls wait for this
   * promise.
   */
  #pendingNext: Promise<unknown> | undefined;
  /** Ends the current wait for a page. */
  #interrupt: (() => void) | undefined;
  /** Removes the stream's listeners from its signal and its reader. */
  #release: (() => void) | undefined;
  #hasEnded = false;
  /** Settles when the function in the option `after` has found the position. */
  readonly #located: Promise<void> | undefined;

  /** Throws `RangeError` for a filter that is too long, and `BadCursorError`. */
  constructor(reader: CertifiedReader, options: EventStreamOptions<T>) {
    const { after: start = "first", filter: { key, isPrefix } = ALL_EVENTS } = options;
    const after = typeof start === "number" ? start : 0;
    if (!Number.isInteger(after) || after < 0 || after > COUNTER_MAX)
      throw new BadCursorError(`${after} is not the number of an event`);
    if (key.length > FILTER_BYTES_MAX)
      throw new RangeError(`a key or a prefix has at most ${FILTER_BYTES_MAX} bytes, not ${key.length}`);
    this.#reader = reader;
    this.#pageReader = new PageReader(reader);
    this.#options = options;
    this.#filter = {
      key: Uint8Array.from(key),
      isPrefix,
      name: `${isPrefix} ${String.fromCharCode(...key)}`,
    };
    this.#asked = this.#filter;
    this.#position = after;
    this.#start = typeof start === "string" ? start : undefined;
    this.#located = typeof start === "function" ? this.#locate(start) : undefined;
    // `next` reports the error. A stream that nobody reads must not end the process.
    this.#located?.catch(() => undefined);
  }

  /** The number of the newest event up to which the stream has yielded every event that passes its filter. */
  get position(): number {
    const untaken = this.#events[this.#nextEventIndex];
    return untaken === undefined ? this.#position : untaken.number - 1;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  next(): Promise<IteratorResult<T, undefined>> {
    if (this.#pendingNext !== undefined) return this.#pendingNext.then(() => this.next());
    if (this.#hasEnded || this.#nextEventIndex < this.#events.length) return this.#takeNextEvent();
    const result = this.#awaitEvents().then(
      () => this.#takeNextEvent(),
      (error: unknown) => this.#fail(error),
    );
    const pass = (): void => {
      this.#pendingNext = undefined;
    };
    this.#pendingNext = result.then(pass, pass);
    return result;
  }

  return(): Promise<IteratorResult<T, undefined>> {
    this.#end();
    return Promise.resolve(DONE);
  }

  #takeNextEvent(): Promise<IteratorResult<T, undefined>> {
    const event = this.#events[this.#nextEventIndex];
    if (event === undefined) return Promise.resolve(DONE);
    try {
      const value = this.#options.present(event);
      this.#nextEventIndex += 1;
      return Promise.resolve({ done: false, value });
    } catch (error) {
      return this.#fail(error);
    }
  }

  #fail(error: unknown): Promise<never> {
    this.#end();
    return Promise.reject(this.#options.explain?.(error) ?? error);
  }

  #end(): void {
    this.#hasEnded = true;
    this.#position = this.position;
    this.#events = [];
    this.#pages = undefined;
    this.#interrupt?.();
    this.#release?.();
  }

  async #locate(find: (signal: AbortSignal) => Promise<number>): Promise<void> {
    const ended = new AbortController();
    this.#interrupt = () => ended.abort();
    if (this.#release === undefined) this.#begin();
    try {
      this.#position = await find(ended.signal);
    } catch (error) {
      if (!this.#hasEnded) throw error;
    }
  }

  /** Resolves when there is an event to take, or the stream has ended. */
  async #awaitEvents(): Promise<void> {
    if (this.#release === undefined) this.#begin();
    if (this.#located !== undefined) await this.#located;
    while (!this.#hasEnded && this.#nextEventIndex >= this.#events.length) {
      if (this.#pages === undefined || this.#chosenIn !== this.#reader.cluster) {
        await this.#choosePages();
        continue;
      }
      this.#followCertificate();
      const page = this.#pages.find(this.#asked, this.#position) ?? (await this.#fetchPage(this.#pages));
      if (page !== undefined) await this.#usePage(page);
    }
  }

  /** A restore gives the events higher numbers, so the numbers before them are no gap. */
  async #moveToOrigin(): Promise<void> {
    this.#start = undefined;
    if (rulesOf(this.#reader.cluster).eventOrigin)
      await this.#locate((signal) => readOrigin(this.#reader, this.#filter, signal));
  }

  /** Makes the stream end with its signal and its reader. */
  #begin(): void {
    const { signal } = this.#options;
    if (signal?.aborted === true) return this.#end();
    const end = (): void => this.#end();
    const forget = this.#reader.onClose(end);
    signal?.addEventListener("abort", end);
    this.#release = () => {
      forget();
      signal?.removeEventListener("abort", end);
    };
  }

  /**
   * Reads the service's name and whether the events are public, and chooses the cache of pages. This read
   * uses the stream's own key, so that no stream gets cached pages that its key may not read.
   */
  async #choosePages(): Promise<void> {
    const reader = this.#reader;
    const { cluster } = reader;
    const { service } = this.#options;
    const own = SharedPages.ofReader(reader);
    const facts = await this.#wait<{ service: string; isPublic: boolean }>((waiter) =>
      own.awaitFacts(reader, this.#filter, waiter),
    );
    if (facts === undefined || this.#hasEnded) return;
    if (service !== undefined && facts.service !== service)
      throw new OtherServiceError(service, facts.service);
    // A reader that connects through gateways does not share pages with other readers, because a shared fetch
    // would depend on the other reader's gateways.
    this.#pages = facts.isPublic && !reader.isRelayed ? SharedPages.ofCluster(reader) : own;
    this.#chosenIn = cluster;
    this.#asked = { ...this.#filter, audience: "everyone", name: `everyone ${this.#filter.name}` };
  }

  /** A renewed certificate may have other roles, so the pages of the earlier one no longer serve. */
  #followCertificate(): void {
    if (typeof this.#asked.audience === "object") this.#askAsReader();
  }

  /** Asks for the pages of the stream's own key, under its newest certificate. No other key shares those pages. */
  #askAsReader(): void {
    const { caller: key, key: signer, user, cluster } = this.#reader;
    const { epoch = 0 } = cluster;
    const issuedAt = user?.registration.certificate.issuedAt;
    const ofUser = issuedAt !== undefined && { certified: { key: signer, issuedAt, roles: [] } };
    const name = `${epoch} ${issuedAt} ${this.#filter.name}`;
    this.#asked = { ...this.#filter, audience: { key, epoch, ...ofUser }, name };
    this.#pages = SharedPages.ofReader(this.#reader);
  }

  /**
   * Resolves with undefined if the stream has ended, or if a shared fetch has failed and the stream must ask
   * again.
   */
  async #fetchPage(pages: SharedPages): Promise<EventPage | undefined> {
    // No replica answers a request that expects a later certificate than the key's.
    const listener = { backdated: () => this.#interrupt?.(), ended: () => undefined };
    this.#reader.user?.listeners.add(listener);
    try {
      return await this.#wait<EventPage>((waiter) =>
        pages.awaitPage(this.#pageReader, this.#asked, this.#position, waiter),
      );
    } catch (error) {
      const isRefused = error instanceof ReadRefusedError || error instanceof UserRefusedError;
      if (error instanceof EpochEndedError) this.#pages = undefined;
      else if (isRefused && pages !== SharedPages.ofReader(this.#reader)) {
        // The refusal may concern another key: a faulty replica can repeat that the events are public when they no longer are.
        this.#pages = SharedPages.ofReader(this.#reader);
      } else if (!(error instanceof ClosedError)) throw error;
      return undefined;
    } finally {
      this.#reader.user?.listeners.delete(listener);
    }
  }

  #wait<Value>(join: (waiter: Waiter<Value>) => () => void): Promise<Value | undefined> {
    return new Promise((resolve, reject) => {
      const leave = join({ resolve, reject });
      this.#interrupt = () => {
        leave();
        resolve(undefined);
      };
    });
  }

  async #usePage({ after, last, events, isRestricted }: EventPage): Promise<void> {
    if (this.#hasEnded) return;
    if (events === null && this.#start === "first") return this.#moveToOrigin();
    if (isRestricted) return this.#askAsReader();
    const position = this.#position;
    if (events === null && this.#start !== "oldest") throw CursorTooOldError.expired(position, last);
    this.#position = last;
    if (events === null) return;
    this.#start = undefined;
    this.#events = after === position ? events : events.filter(({ number }) => number > position);
    if (this.#options.selects !== undefined) this.#events = this.#events.filter(this.#options.selects);
    this.#nextEventIndex = 0;
    if (this.#events.length === 0) this.#options.onProgress?.(last);
  }
}
