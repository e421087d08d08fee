import { SetMap } from "../../../kernel/containers/set-map.ts";
import type { Digest } from "../../../kernel/ids.ts";
import { invariant } from "../../../kernel/invariant.ts";
import { isWithinQuota } from "../../../kernel/quotas.ts";
import { type CallerOf, Holdings } from "../../../wire/clients/accounts.ts";
import { Request } from "../../../wire/clients/request.ts";
import { LIMITS } from "../../../wire/limits.ts";
import { Reader } from "../../../wire/reader.ts";
import type { Hash } from "../../../wire/value.ts";
import { Writer } from "../../../wire/writer.ts";
import { fits, TIME_LIMITS } from "./limits.ts";

/**
 * An ordered request that waits for the agreed time, for its identity's turn, or for an earlier request of
 * its client.
 */
export interface Deferred {
  readonly request: Request;
  /**
   * The first round that began after the request was ordered. The request may use the time of this round or a
   * later one.
   */
  round: number;
  /** The results of the operations that have run. */
  results: readonly Uint8Array[];
  /**
   * Whether the next operation has asked for the time. If not, the request waits for a turn or for an earlier
   * request of its client.
   */
  needsTime: boolean;
  /**
   * The first time that the request could use while a queue was behind; 0 or absent before. The request waits
   * only for those commands of its account's queues that were due then.
   */
  firstTime?: number;
}

/**
 * An identity that is alone is crowded at a quarter of its quota. The rest is for results and for accepted
 * requests.
 */
const CROWDED_FACTOR = 7;
const NO_REQUESTS: readonly Deferred[] = [];

/** The deferred requests, in the order in which they were ordered. */
export class DeferredRequests {
  readonly #hash: Hash;
  readonly #perClientMax: number;
  readonly #requests = new Set<Deferred>();
  readonly #byClient = new Map<Digest, Deferred[]>();
  readonly #byCaller = new SetMap<Digest, Deferred>();
  readonly #counts = new Holdings();
  readonly #bytes = new Holdings();
  readonly #callerOf: CallerOf;

  /** A key's caller must not change while the key has deferred requests. */
  constructor(hash: Hash, perClientMax: number, callerOf: CallerOf = (key) => key) {
    this.#callerOf = callerOf;
    this.#hash = hash;
    this.#perClientMax = perClientMax;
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

  /**
   * The requests of all sessions of a caller, oldest first. Requests may be removed during the iteration.
   */
  ofCaller(caller: Digest): Iterable<Deferred> {
    return this.#byCaller.get(caller) ?? NO_REQUESTS;
  }

  /** Whether any session of the key has a deferred request. */
  hasKey(key: Digest): boolean {
    for (const { request } of this.ofCaller(this.#callerOf(key))) if (request.identity === key) return true;
    return false;
  }

  /** Whether any other account has a deferred request. */
  hasOtherThan(account: Digest): boolean {
    return this.#counts.ofAccount(account) < this.size;
  }

  /** The oldest request that is of none of these callers. */
  oldestExcept(callers: ReadonlySet<Digest>): Deferred | undefined {
    for (const each of this.#requests) if (!callers.has(this.#callerOf(each.request.identity))) return each;
    return undefined;
  }

  /**
   * Whether a caller uses so much of its quota that replicas should accept no more of its requests for
   * now.
   */
  isCrowded(caller: Digest): boolean {
    return (
      !isWithinQuota(
        CROWDED_FACTOR * this.#bytes.counted(caller),
        this.#bytes.total,
        2 * TIME_LIMITS.deferredBytesMax,
      ) || !isWithinQuota(CROWDED_FACTOR * this.#counts.counted(caller), this.size, TIME_LIMITS.deferredMax)
    );
  }

  /** The timestamp of a client's newest deferred request; 0 if the client has none. */
  lastOf(client: Digest): number {
    return this.#requests.size === 0 ? 0 : (this.of(client).at(-1)?.request.timestamp ?? 0);
  }

  /** Whether one more request with these results is within the limits. */
  hasRoom(request: Request, results: readonly Uint8Array[]): boolean {
    if (this.size >= TIME_LIMITS.deferredMax || this.of(request.client).length >= this.#perClientMax)
      return false;
    const own = this.#counts.counted(this.#callerOf(request.identity), 1);
    if (own > this.#perClientMax && !isWithinQuota(own, this.size + 1, TIME_LIMITS.deferredMax)) return false;
    return this.#hasRoomFor(request.identity, request.bytes.length + bytesOf(results));
  }

  add(deferred: Deferred): void {
    // The request is copied, because its bytes are a view that would keep the whole batch in memory.
    const { bytes } = deferred.request;
    const copy = new Reader(new Writer(4 + bytes.length).bytes(bytes).finish());
    this.#insert({ ...deferred, request: Request.read(copy, this.#hash) });
  }

  /**
   * Stores the results of a request that has run up to an operation that must wait. Returns false, and
   * stores nothing, if the deferred requests would then exceed their size limit.
   */
  advance(deferred: Deferred, results: readonly Uint8Array[], needsTime: boolean): boolean {
    const added = bytesOf(results) - bytesOf(deferred.results);
    if (added > 0 && !this.#hasRoomFor(deferred.request.identity, added)) return false;
    this.#charge(deferred, added);
    deferred.results = results;
    deferred.needsTime = needsTime;
    return true;
  }

  remove(deferred: Deferred): void {
    const { client, bytes } = deferred.request;
    const [first, ...later] = this.of(client);
    invariant(first === deferred, "a client's deferred requests end in the order of their timestamps");
    if (later.length === 0) this.#byClient.delete(client);
    else this.#byClient.set(client, later);
    this.#requests.delete(deferred);
    this.#charge(deferred, -bytes.length - bytesOf(deferred.results), -1);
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
      const request = Request.read(input, this.#hash);
      const round = input.u48();
      const needsTime = input.u8() === 1;
      const length = input.count(LIMITS.requestCommandsMax, 4);
      const results = Array.from({ length }, () => input.bytes(input.remaining).slice());
      this.#insert({ request, round, results, needsTime });
    }
  }

  /** `count` is 1 for a new request, and -1 for one that has ended. */
  #charge(deferred: Deferred, bytes: number, count = 0): void {
    const caller = this.#callerOf(deferred.request.identity);
    if (count > 0) this.#byCaller.add(caller, deferred);
    if (count < 0) this.#byCaller.remove(caller, deferred);
    this.#counts.add(caller, count);
    this.#bytes.add(caller, bytes);
  }

  #hasRoomFor(identity: Digest, added: number): boolean {
    const own = this.#bytes.counted(this.#callerOf(identity), added);
    return fits({ own, total: this.#bytes.total + added }, TIME_LIMITS.deferredBytesMax);
  }

  #insert(deferred: Deferred): void {
    const { client, bytes } = deferred.request;
    this.#byClient.set(client, [...this.of(client), deferred]);
    this.#requests.add(deferred);
    this.#charge(deferred, bytes.length + bytesOf(deferred.results), 1);
  }
}

/** The total size of the results in bytes. */
export function bytesOf(results: readonly Uint8Array[]): number {
  let bytes = 0;
  for (const result of results) bytes += result.length;
  return bytes;
}
