import type { IncomingMessage } from "node:http";
import { VALUE_BYTES_MAX } from "@destiny/core/service/storage/entries";
import { AddressQuotas } from "./address-quotas.ts";
import { HttpError } from "./http-error.ts";

/**
 * Bytes of large request bodies that one address may have under way. A replica executes this much in about a
 * second.
 */
const BODY_BYTES_MAX = 33_554_432;
/** A body up to this length is not counted, so small writes pass while large ones are refused. */
const SMALL_BODY_BYTES = 16_384;
/** The bodies of refused requests are read and dropped at this rate, all connections together: 32 MiB/s. */
const DROPPED_BYTES_PER_MILLI = 33_554;
/** Longest wait before the body of a refused request is read. */
const DROP_DELAY_MAX_MILLIS = 10_000;
/** One request in this many is timed, and the last few times are kept. */
const TIMED_EVERY = 32;
const TIMES_KEPT = 5;

type Request = Pick<IncomingMessage, "headers">;

/**
 * Bounds the number of HTTP requests under way and the bytes of their bodies. Each address gets a quota of
 * both.
 */
export class LoadLimit {
  readonly #requestsMax: number;
  readonly #requests: AddressQuotas;
  readonly #bodyBytes = new AddressQuotas(BODY_BYTES_MAX);
  readonly #requestTimes = new HoldingTimes();
  readonly #bodyTimes = new HoldingTimes();
  #admitted = 0;

  constructor(requestsMax: number) {
    this.#requestsMax = requestsMax;
    this.#requests = new AddressQuotas(requestsMax);
  }

  /** Counts a request until the returned function is called. Throws a 503 that names the limit. */
  admit(request: Request, address: string | undefined): () => void {
    if (!this.#requests.hasRoom(address)) {
      throw busyError(
        `${this.#requestsMax} requests under way (limits.httpCommandsMax in replica.json, or --requests-max of destiny gateway)`,
        this.#requestTimes,
      );
    }
    const bytes = countedBytes(request);
    if (bytes > 0 && !this.#bodyBytes.hasRoom(address, bytes))
      throw busyError(`${BODY_BYTES_MAX} bytes of request bodies under way`, this.#bodyTimes);
    const free = this.#requests.take(address);
    const freeRequest = this.#admitted % TIMED_EVERY === 0 ? this.#requestTimes.timed(free) : free;
    this.#admitted += 1;
    if (bytes === 0) return freeRequest;
    const freeBytes = this.#bodyTimes.timed(this.#bodyBytes.take(address, bytes));
    return () => {
      freeRequest();
      freeBytes();
    };
  }
}

/**
 * How long requests have recently held their places. In that time the requests that are now under way end.
 */
class HoldingTimes {
  #millis: number[] = [];

  /** The median in whole seconds, at least 1. A single long poll does not change it. */
  get seconds(): number {
    const median = [...this.#millis].sort((a, b) => a - b)[(this.#millis.length - 1) >> 1] ?? 0;
    return Math.max(1, Math.ceil(median / 1_000));
  }

  timed(free: () => void): () => void {
    const begun = performance.now();
    return () => {
      this.#millis = [...this.#millis, performance.now() - begun].slice(-TIMES_KEPT);
      free();
    };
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

function busyError(limit: string, { seconds }: HoldingTimes): HttpError {
  return new HttpError(
    503,
    "busy",
    `This address has reached its share of the gateway's limit of ${limit}.`,
    { "Retry-After": String(seconds) },
  );
}
