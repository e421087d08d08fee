import { once } from "node:events";
import type { IncomingMessage, ServerResponse } from "node:http";
import { setTimeout as pause } from "node:timers/promises";
import { AddressQuotas } from "../http/address-quotas.ts";
import type { Answer } from "../http/answer.ts";
import { STREAM_HEADERS } from "../http/event-source.ts";
import { HttpError, httpErrorOf } from "../http/http-error.ts";
import { destroyWhenStalled } from "../http/stall.ts";
import { StreamMemory, UNCOUNTED_BYTES } from "../http/stream-memory.ts";
import { addressOf } from "../http/trusted-proxies.ts";

/** The most streams of events and waits for locks that one gateway serves to one address at a time. */
const STREAMS_MAX = 128;
/**
 * The interval between heartbeats on a stream. It is shorter than the read timeouts of proxies (nginx 60 s).
 */
export const HEARTBEAT_MILLIS = 10_000;
/** A stream ends if its client has read nothing of the buffered events for this long. */
const STALL_MILLIS = 60_000;
/** The events that the streams of one address hold until their clients have read them: 128 MiB. */
const UNREAD_BYTES_MAX = 134_217_728;
/**
 * How long the response waits for a first event. An error in this time, such as a cursor that is too old,
 * gets an HTTP status.
 */
const OPENING_MILLIS = 250;

/** An event of a stream. The whole object is sent as JSON, and its cursor is also sent as the event's id. */
export interface StreamedEvent {
  readonly cursor?: string | number;
}

/** The source of a stream's events, and the cursor at which they begin. */
export interface EventFeed {
  /**
   * The cursor after which the events begin. A client that loses the stream before its first event resumes
   * there.
   */
  readonly after: string | undefined;
  /**
   * Yields the events in order. The iteration must end when the signal aborts. `onProgress` takes a newer
   * cursor without an event.
   */
  read(signal: AbortSignal, onProgress: (cursor: string) => void): AsyncIterable<StreamedEvent>;
}

/** Settings of {@link EventStreams}. */
export interface StreamOptions {
  /** Receives errors that have no HTTP mapping. */
  readonly unexpected: (error: unknown) => void;
  readonly streamsMax?: number;
  readonly heartbeatMillis?: number;
  readonly stallMillis?: number;
  readonly unreadBytesMax?: number;
}

/** A reservation under the limit of streams. `end` frees the reservation and aborts the signal. */
interface Reservation {
  readonly signal: AbortSignal;
  readonly end: () => void;
}

interface OpenedStream extends Reservation {
  readonly events: AsyncIterator<StreamedEvent>;
  readonly first: Promise<IteratorResult<StreamedEvent>>;
}

/**
 * Sends events as server-sent events. A stream reads its next event only when its client has taken the
 * earlier ones.
 */
export class EventStreams {
  readonly #options: Required<StreamOptions>;
  /** The open streams and waits for locks. */
  reserved = 0;
  readonly #places: AddressQuotas;
  readonly #memory: StreamMemory;

  constructor(options: StreamOptions) {
    const usual = { streamsMax: STREAMS_MAX, heartbeatMillis: HEARTBEAT_MILLIS, stallMillis: STALL_MILLIS };
    this.#options = { ...usual, unreadBytesMax: UNREAD_BYTES_MAX, ...options };
    this.#memory = new StreamMemory(this.#options.unreadBytesMax);
    this.#places = new AddressQuotas(this.#options.streamsMax);
  }

  /**
   * The response that streams a feed. Rejects with an {@link HttpError} at the limit of streams, and if the
   * feed fails at once.
   */
  async answer(request: IncomingMessage, feed: EventFeed): Promise<Answer> {
    const { signal, end } = this.reserve(request);
    let opened: OpenedStream;
    let { after } = feed;
    let output: ServerResponse | undefined;
    // An id without data moves the position from which an `EventSource` resumes, and is no event.
    const onProgress = (cursor: string): void => {
      after = cursor;
      if (output?.writableEnded === false && !output.writableNeedDrain) output.write(`id: ${cursor}\n\n`);
    };
    try {
      const events = feed.read(signal, onProgress)[Symbol.asyncIterator]();
      opened = { signal, end, events, first: events.next() };
      await Promise.race([opened.first, pause(OPENING_MILLIS)]);
    } catch (error) {
      end();
      throw error;
    }
    const stream = (response: ServerResponse): void => {
      response.once("close", end);
      response.write(`retry: 1000\n${after === undefined ? "" : `id: ${after}\n`}\n`);
      output = response;
      void this.#send(opened, response);
    };
    return { status: 200, headers: STREAM_HEADERS, body: "", stream };
  }

  /**
   * Takes one of the places for streams, until `end` or the end of the connection. Throws an
   * {@link HttpError} if none is free.
   */
  reserve(request: IncomingMessage): Reservation {
    const { socket } = request;
    const address = addressOf(request);
    const { streamsMax } = this.#options;
    if (socket.destroyed) throw new HttpError(400, "aborted", "The request broke off.");
    if (!this.#places.hasRoom(address)) {
      const message = `This address has used up its share of the gateway's streams of events and waits for locks, which is at most ${streamsMax}.`;
      throw new HttpError(503, "busy", message, { "Retry-After": "1" });
    }
    const free = this.#places.take(address);
    this.reserved += 1;
    const controller = new AbortController();
    const end = (): void => {
      if (controller.signal.aborted) return;
      free();
      this.reserved -= 1;
      socket.off("close", end);
      controller.abort();
    };
    // Also free the reservation when the connection closes: a pipelined response that never gets the socket
    // emits no `close`.
    socket.once("close", end);
    return { signal: controller.signal, end };
  }

  async #send({ events, first, signal, end }: OpenedStream, response: ServerResponse): Promise<void> {
    const write = (text: string): boolean => response.writableEnded || response.write(text);
    const beat = (): void => void (response.writableNeedDrain || write(":\n\n"));
    const heartbeats = setInterval(beat, this.#options.heartbeatMillis);
    try {
      for (let next = await first; next.done !== true && !signal.aborted; next = await events.next()) {
        const taken = this.#offer(next.value, response, signal);
        if (taken !== undefined) await taken;
      }
    } catch (error) {
      if (!signal.aborted) write(`event: failure\ndata: ${JSON.stringify(this.#describeError(error))}\n\n`);
    } finally {
      clearInterval(heartbeats);
      end();
      response.end();
    }
  }

  /** Sends an event. Returns a promise if the stream must wait for room or for its client. */
  #offer(event: StreamedEvent, response: ServerResponse, signal: AbortSignal): Promise<void> | undefined {
    if (signal.aborted || response.writableEnded) return undefined;
    const id = event.cursor === undefined ? "" : `id: ${event.cursor}\n`;
    const bytes = Buffer.from(`${id}data: ${JSON.stringify(event)}\n\n`);
    const address = addressOf(response.req) ?? "";
    if (bytes.length > UNCOUNTED_BYTES && !this.#memory.hasRoom(address, bytes.length))
      return this.#offerWithRoom(event, bytes.length, response, signal);
    if (response.write(bytes)) return undefined;
    return this.#awaitDrain(response, signal).finally(this.#memory.take(address, bytes.length));
  }

  async #offerWithRoom(
    event: StreamedEvent,
    bytes: number,
    response: ServerResponse,
    signal: AbortSignal,
  ): Promise<void> {
    const address = addressOf(response.req) ?? "";
    while (!signal.aborted && !this.#memory.hasRoom(address, bytes))
      await this.#memory.room(address, bytes, signal);
    await this.#offer(event, response, signal);
  }

  async #awaitDrain(response: ServerResponse, signal: AbortSignal): Promise<void> {
    const stalled = destroyWhenStalled(response, this.#options.stallMillis);
    try {
      await once(response, "drain", { signal });
    } finally {
      clearTimeout(stalled);
    }
  }

  #describeError(error: unknown): object {
    const known = httpErrorOf(error);
    if (known === undefined) this.#options.unexpected(error);
    return (known ?? new HttpError(500, "internal", "The gateway failed.")).body;
  }
}
