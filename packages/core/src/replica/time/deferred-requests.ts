import { isWithinShare } from "../../kernel/fair-share.ts";
import type { Digest } from "../../kernel/ids.ts";
import { invariant } from "../../kernel/invariant.ts";
import { LIMITS } from "../../wire/limits.ts";
import { Reader } from "../../wire/reader.ts";
import { Request } from "../../wire/request.ts";
import type { Hash } from "../../wire/value.ts";
import { Writer } from "../../wire/writer.ts";
import { fits, TIME_LIMITS } from "./limits.ts";

/**
 * An ordered request that waits for the agreed time, or for an earlier deferred request of the same client.
 */
export interface Deferred {
  readonly request: Request;
  /** The first round that began after the request was ordered. The request may use the time of this round or a later one. */
  readonly round: number;
  /** The results of the operations that have run. */
  results: readonly Uint8Array[];
  /**
   * Whether the next operation has asked for the time. If not, the request waits for an earlier one of its
   * client.
   */
  needsTime: boolean;
}

const NO_REQUESTS: readonly Deferred[] = [];

/** The deferred requests, in the order in which they were ordered. */
export class DeferredRequests {
  readonly #hash: Hash;
  readonly #perClientMax: number;
  readonly #hasShares: boolean;
  readonly #requests = new Set<Deferred>();
  readonly #byClient = new Map<Digest, Deferred[]>();
  /** The deferred requests of all sessions of each identity. */
  readonly #usage = new Map<Digest, { count: number; bytes: number }>();
  #bytes = 0;

  constructor(hash: Hash, perClientMax: number, hasShares: boolean) {
    this.#hash = hash;
    this.#perClientMax = perClientMax;
    this.#hasShares = hasShares;
  }

  get size(): number {
    return this.#requests.size;
  }

  /** Iterates over all deferred requests, oldest first. Requests may be removed during the iteration. */
  all(): IterableIterator<Deferred> {
    return this.#requests.values();
  }

  /** A client's requests, oldest first. */
  of(client: Digest): readonly Deferred[] {
    return this.#requests.size === 0 ? NO_REQUESTS : (this.#byClient.get(client) ?? NO_REQUESTS);
  }

  /** The timestamp of a client's newest deferred request; 0 if the client has none. */
  lastOf(client: Digest): number {
    return this.#requests.size === 0 ? 0 : (this.of(client).at(-1)?.request.timestamp ?? 0);
  }

  /** Whether one more request with these results is within the limits. */
  hasRoom(request: Request, results: readonly Uint8Array[]): boolean {
    if (this.size >= TIME_LIMITS.deferredMax || this.of(request.client).length >= this.#perClientMax)
      return false;
    const own = (this.#usage.get(request.identity)?.count ?? 0) + 1;
    if (own > this.#perClientMax && !isWithinShare(own, this.size + 1, TIME_LIMITS.deferredMax)) return false;
    return this.#hasRoomFor(request.identity, request.bytes.length + bytesOf(results));
  }

  add(deferred: Deferred): void {
    // The request is copied, because its bytes are a view that would keep the whole batch in memory.
    const { bytes } = deferred.request;
    const copy = new Reader(new Writer(4 + bytes.length).bytes(bytes).finish());
    this.#insert({ ...deferred, request: Request.read(copy, this.#hash) });
  }

  /**
   * Stores the results of a request that has run up to an operation that needs the time. Returns false, and
   * stores nothing, if the deferred requests would then exceed their size limit.
   */
  advance(deferred: Deferred, results: readonly Uint8Array[]): boolean {
    const added = bytesOf(results) - bytesOf(deferred.results);
    if (added > 0 && !this.#hasRoomFor(deferred.request.identity, added)) return false;
    this.#charge(deferred, 0, added);
    deferred.results = results;
    deferred.needsTime = true;
    return true;
  }

  remove(deferred: Deferred): void {
    const { client, bytes } = deferred.request;
    const [first, ...later] = this.of(client);
    invariant(first === deferred, "a client's deferred requests end in the order of their timestamps");
    if (later.length === 0) this.#byClient.delete(client);
    else this.#byClient.set(client, later);
    this.#requests.delete(deferred);
    this.#charge(deferred, -1, -bytes.length - bytesOf(deferred.results));
  }

  write(out: Writer): void {
    out.u32(this.size);
    for (const { request, round, needsTime, results } of this.#requests) {
      out.bytes(request.bytes).u48(round).u8(Number(needsTime)).u32(results.length);
      for (const result of results) out.bytes(result);
    }
  }

  /** Adds the requests that {@link write} has written. Throws DecodeError. */
  read(input: Reader): void {
    for (let left = input.u32(); left > 0; left -= 1) {
      const [request, round, needsTime] = [Request.read(input, this.#hash), input.u48(), input.u8() === 1];
      const length = input.count(LIMITS.requestCommandsMax, 4);
      const results = Array.from({ length }, () => input.bytes(input.remaining).slice());
      this.#insert({ request, round, results, needsTime });
    }
  }

  #charge({ request: { identity } }: Deferred, count: number, bytes: number): void {
    const usage = this.#usage.get(identity) ?? { count: 0, bytes: 0 };
    usage.count += count;
    usage.bytes += bytes;
    this.#bytes += bytes;
    if (usage.count === 0) this.#usage.delete(identity);
    else this.#usage.set(identity, usage);
  }

  #hasRoomFor(identity: Digest, added: number): boolean {
    const own = (this.#usage.get(identity)?.bytes ?? 0) + added;
    return fits({ own, total: this.#bytes + added }, TIME_LIMITS.deferredBytesMax, this.#hasShares);
  }

  #insert(deferred: Deferred): void {
    const { client, bytes } = deferred.request;
    this.#byClient.set(client, [...this.of(client), deferred]);
    this.#requests.add(deferred);
    this.#charge(deferred, 1, bytes.length + bytesOf(deferred.results));
  }
}

/** The total size of the results in bytes. */
export function bytesOf(results: readonly Uint8Array[]): number {
  let bytes = 0;
  for (const result of results) bytes += result.length;
  return bytes;
}
