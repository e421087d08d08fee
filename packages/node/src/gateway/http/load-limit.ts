import type { IncomingMessage } from "node:http";
import { VALUE_BYTES_MAX } from "@destiny/core/service/key-value";
import { HttpError } from "./http-error.ts";

/** Bytes of large request bodies that may be under way. A replica executes this much in about a second. */
const BODY_BYTES_MAX = 33_554_432;
/** A body up to this length is not counted, so small writes pass while large ones are refused. */
const SMALL_BODY_BYTES = 16_384;
/** The bodies of refused requests are read and dropped at this rate, all connections together: 32 MiB/s. */
const DROPPED_BYTES_PER_MILLI = 33_554;
/** Longest wait before the body of a refused request is read. */
const DROP_DELAY_MAX_MILLIS = 10_000;

type Request = Pick<IncomingMessage, "headers">;

/** Bounds the number of HTTP requests under way and the bytes of their bodies. */
export class LoadLimit {
  readonly #requestsMax: number;
  #requestCount = 0;
  #bodyBytes = 0;

  constructor(requestsMax: number) {
    this.#requestsMax = requestsMax;
  }

  /** Runs `answer`, or rejects at once with a 503 that names the limit. */
  async run<T>(request: Request, answer: () => Promise<T>): Promise<T> {
    const bytes = countedBytes(request);
    if (this.#requestCount >= this.#requestsMax) {
      throw busyError(`${this.#requestsMax} requests under way (limits.httpCommandsMax in replica.json)`);
    }
    if (this.#bodyBytes + bytes > BODY_BYTES_MAX)
      throw busyError(`${BODY_BYTES_MAX} bytes of request bodies under way`);
    this.#requestCount += 1;
    this.#bodyBytes += bytes;
    try {
      return await answer();
    } finally {
      this.#requestCount -= 1;
      this.#bodyBytes -= bytes;
    }
  }
}

/**
 * Spaces out the reading of refused bodies. Clients that ignore `Retry-After` send their next request as soon
 * as the last one has been read, and dropping those bytes at full speed would take all of the replica's time.
 */
export class DropPacer {
  #freeAtMillis = 0;

  /** Milliseconds until the body of this refused request may be read. */
  delay(request: Request, nowMillis: number): number {
    const bytes = countedBytes(request);
    if (bytes === 0) return 0;
    const delay = Math.min(Math.max(0, this.#freeAtMillis - nowMillis), DROP_DELAY_MAX_MILLIS);
    this.#freeAtMillis = nowMillis + delay + bytes / DROPPED_BYTES_PER_MILLI;
    return delay;
  }
}

/**
 * The bytes that a request's body counts against the limit. A body of unknown length counts as the largest
 * value of the store. No body counts for more, because a sender can announce any length without sending it.
 */
function countedBytes({ headers }: Request): number {
  if (headers["transfer-encoding"] !== undefined) return VALUE_BYTES_MAX;
  const bytes = Number(headers["content-length"] ?? 0);
  return bytes > SMALL_BODY_BYTES ? Math.min(bytes, VALUE_BYTES_MAX) : 0;
}

function busyError(limit: string): HttpError {
  return new HttpError(503, "busy", `The gateway has reached its limit of ${limit}.`, { "Retry-After": "1" });
}
