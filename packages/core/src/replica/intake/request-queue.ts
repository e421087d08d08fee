import { BULK_BYTES_MIN } from "../../kernel/flow.ts";
import type { Digest } from "../../kernel/ids.ts";
import { isWithinQuota } from "../../kernel/quotas.ts";
import { type Callers, isUser } from "../../wire/clients/accounts.ts";
import { BUNDLE_BYTES_MAX, REQUEST_BYTES_MAX, type Request } from "../../wire/clients/request.ts";
import { LIMITS } from "../../wire/limits.ts";
import { interleave, RequestSizes } from "./fair-batches.ts";

/**
 * An account's further requests stay in the queue while 4 MiB of its requests are proposed, so that others
 * need not wait behind more. Short requests do not count: verifying their signatures limits their rate.
 */
const PROPOSED_BYTES_MAX = 4_194_304;
const NONE = { count: 0, bytes: 0 } as const;

export interface IntakeLimits extends Callers {
  /** The maximum number of waiting requests of one client. */
  readonly pipeline: number;
  /** The maximum total size of the waiting requests. */
  readonly bytesMax: number;
  /** Bytes at which a batch is full. */
  readonly batchBytes: number;
  /** Whether a request may be proposed. Otherwise the request waits for {@link RequestQueue.release}. */
  readonly mayEnter?: (request: Request) => boolean;
}

/** Holds client requests from their acceptance until they have executed, and serves accounts in turn. */
export class RequestQueue {
  readonly #limits: IntakeLimits;
  #queue: Request[] = [];
  #queuedBytes = 0;
  /**
   * Requests of other coordinators' clients, oldest first, kept in case the client is assigned to this
   * replica. They are evicted first when space runs out.
   */
  readonly #parkedRequests = new Set<Request>();
  #parkedBytes = 0;
  /** Requests of this replica's clients that wait for a credit. */
  readonly #awaitingCredit = new Set<Request>();
  /** All queued, parked and proposed requests, by client and timestamp. */
  readonly #heldRequests = new Map<Digest, Map<number, Request>>();
  readonly #held = new RequestSizes();
  /**
   * The long requests that were proposed in this status period and have not executed; null if there were
   * none.
   */
  #proposed: RequestSizes | null = null;
  /** The queued requests that wait until their accounts' proposed requests have executed. */
  #heldBack: { readonly count: number; readonly bytes: number } = NONE;

  constructor(limits: IntakeLimits) {
    this.#limits = limits;
  }

  /** The total size of the requests that could be proposed now. */
  get queuedBytes(): number {
    return this.#queuedBytes - this.#heldBack.bytes;
  }

  /** The number of requests that could be proposed now. */
  get queuedRequests(): number {
    return this.#queue.length - this.#heldBack.count;
  }

  get empty(): boolean {
    return this.#queue.length === 0;
  }

  /** Whether the queued requests fill a batch. */
  get full(): boolean {
    return this.#queuedBytes - this.#heldBack.bytes >= this.#limits.batchBytes;
  }

  /**
   * Queues a request if it is `ours`, and parks it otherwise. Returns "known" for a duplicate and "busy" if a
   * limit is reached.
   */
  add(request: Request, ours: boolean): "taken" | "known" | "busy" {
    const ofClient = this.#heldRequests.get(request.client);
    if (ofClient?.has(request.timestamp) === true) return "known";
    if ((ofClient?.size ?? 0) >= this.#limits.pipeline) return "busy";
    const caller = this.#callerOf(request);
    if (!this.#hasRoomFor(request, caller)) return "busy";
    this.#hold(request, caller);
    if (ours) this.#enter(request);
    else this.#park(request);
    this.#evict();
    return "taken";
  }

  /** Queues a request that has waited for a credit. Returns false if the request waits no longer. */
  release(request: Request): boolean {
    const hasWaited = this.#awaitingCredit.delete(request);
    if (hasWaited) this.#enqueue(request);
    return hasWaited;
  }

  /** Whether the request is held, and not parked. */
  isOurs(request: Request): boolean {
    return this.#isHeld(request) && !this.#parkedRequests.has(request);
  }

  /**
   * Removes and returns queued requests, up to a full batch. If more are queued, the accounts take turns.
   * Requests that `may` rejects are parked.
   */
  take(may: (request: Request) => boolean, batchBytes: number = this.#limits.batchBytes): readonly Request[] {
    const batch: Request[] = [];
    const later: Request[] = [];
    let bytes = 0;
    let fullBytes = batchBytes;
    const queue =
      this.#queuedBytes > batchBytes ? interleave(this.#queue, this.#limits.callerOf) : this.#queue;
    for (const request of queue) {
      // The batch ends before a request that would overflow it. Its encoding has a count, and a length for each request.
      fullBytes = Math.min(fullBytes, LIMITS.batchBytesMax - request.bytes.length - 4 * (batch.length + 2));
      if (bytes >= fullBytes || this.#hasProposedEnough(request)) later.push(request);
      else if (may(request)) {
        batch.push(request);
        bytes += request.bytes.length;
        if (request.bytes.length >= BULK_BYTES_MIN) this.#countProposed(request);
      } else this.#park(request);
    }
    this.#requeue(later, bytes < fullBytes);
    return batch;
  }

  /** Removes and returns the requests of the accounts that hold only a few bytes here, up to `bytesMax`. */
  takeLight(may: (request: Request) => boolean, bytesMax: number = BULK_BYTES_MIN): readonly Request[] {
    const batch: Request[] = [];
    const later: Request[] = [];
    let bytes = 0;
    for (const request of this.#queue) {
      const isLight = this.#held.bytes.ofAccount(this.#callerOf(request)) < BULK_BYTES_MIN;
      const isTaken = isLight && bytes < bytesMax && may(request);
      (isTaken ? batch : later).push(request);
      if (isTaken) bytes += request.bytes.length;
    }
    if (batch.length > 0) this.#requeue(later, false);
    return batch;
  }

  /**
   * Begins a status period. Earlier proposals count no longer, so that a lost proposal holds no account back
   * for long.
   */
  renew(): void {
    this.#proposed = null;
    this.#heldBack = NONE;
  }

  /**
   * Forgets a client's requests up to the timestamp, which have executed or never will. Returns whether the
   * request with that timestamp was held.
   */
  settle(client: Digest, timestamp: number): boolean {
    const ofClient = this.#heldRequests.get(client);
    if (ofClient === undefined) return false;
    const wasHeld = ofClient.has(timestamp);
    for (const request of ofClient.values()) if (request.timestamp <= timestamp) this.#forget(request);
    return wasHeld;
  }

  /** Calls {@link settle} for every client, with the timestamp that `last` returns. */
  settleAll(last: (client: Digest) => number): void {
    for (const client of [...this.#heldRequests.keys()]) this.settle(client, last(client));
  }

  /** Queues the held requests of a client that was assigned to this replica, in timestamp order. */
  adopt(client: Digest): void {
    const queued = new Set(this.#queue);
    const held = [...(this.#heldRequests.get(client)?.values() ?? [])].sort(
      (a, b) => a.timestamp - b.timestamp,
    );
    for (const request of held) {
      if (queued.has(request)) continue;
      this.#enter(request);
    }
  }

  get(client: Digest, timestamp: number): Request | undefined {
    return this.#heldRequests.get(client)?.get(timestamp);
  }

  /** Forgets the held requests of a client that `keeps` rejects. Asks in timestamp order. */
  prune(client: Digest, keeps: (request: Request) => boolean): void {
    for (const request of this.of(client)) if (!keeps(request)) this.#forget(request);
  }

  /** The held requests of a client, in timestamp order. */
  of(client: Digest): readonly Request[] {
    return [...(this.#heldRequests.get(client)?.values() ?? [])].sort((a, b) => a.timestamp - b.timestamp);
  }

  /** Queues the parked requests of the clients that are now `ours`, in timestamp order for each client. */
  adoptParked(ours: (client: Digest) => boolean): void {
    const parked = new Set([...this.#parkedRequests].map(({ client }) => client));
    for (const client of parked) {
      if (!ours(client)) continue;
      for (const request of this.of(client)) {
        if (!this.#parkedRequests.has(request)) continue;
        this.#enter(request);
      }
    }
  }

  /** All queued, parked and proposed requests. */
  *held(): Iterable<Request> {
    for (const ofClient of this.#heldRequests.values()) yield* ofClient.values();
  }

  /** The parked requests, oldest first. */
  parked(): Iterable<Request> {
    return this.#parkedRequests;
  }

  /** Parks and returns the queued requests of the clients that are no longer `ours`. */
  yield(ours: (client: Digest) => boolean): readonly Request[] {
    this.renew();
    const yielded = [...this.#queue, ...this.#awaitingCredit].filter(({ client }) => !ours(client));
    this.#requeue(
      this.#queue.filter(({ client }) => ours(client)),
      false,
    );
    for (const request of yielded) this.#park(request);
    return yielded;
  }

  /**
   * Takes back the requests of a batch that did not execute. Requests that `may` accepts go to the front of
   * the queue; the others are parked and returned. The batch may have been decoded from the network, so its
   * requests are matched by digest and not by identity.
   */
  giveBack(batch: readonly Request[], may: (request: Request) => boolean): readonly Request[] {
    if (this.#heldRequests.size === 0) return [];
    const left = batch.flatMap((request) => this.#find(request) ?? []);
    if (left.length === 0) return [];
    this.renew();
    const queued = new Set(this.#queue);
    const again = left.filter((request) => !queued.has(request) && may(request));
    const parked = left.filter((request) => !may(request));
    for (const request of parked) this.#park(request);
    for (const request of again) this.#unpark(request);
    this.#queue = [...again, ...this.#queue];
    this.#restoreOrder(new Set(left.filter(may).map(({ client }) => client)));
    this.#queuedBytes = this.#queue.reduce((sum, { bytes }) => sum + bytes.length, 0);
    return parked;
  }

  /**
   * For each of these clients that names predecessors, puts all held requests at the front of the queue in
   * timestamp order. That includes requests in later proposals, which are skipped because their predecessors
   * have not executed.
   */
  #restoreOrder(clients: ReadonlySet<Digest>): void {
    const chains = [...clients].map((client) =>
      this.of(client).filter((each) => !this.#awaitingCredit.has(each)),
    );
    const front = chains.filter((held) => held.some(({ predecessor }) => predecessor > 0)).flat();
    for (const request of front) this.#unpark(request);
    if (front.length > 0) this.#queue = [...new Set([...front, ...this.#queue])];
  }

  #callerOf({ identity }: Request): Digest {
    return this.#limits.callerOf?.(identity) ?? identity;
  }

  #hasProposedEnough(request: Request): boolean {
    return (this.#proposed?.bytes.ofAccount(this.#callerOf(request)) ?? 0) >= PROPOSED_BYTES_MAX;
  }

  #countProposed(request: Request): void {
    this.#proposed ??= new RequestSizes();
    if (this.#isHeld(request)) this.#proposed.add(request, this.#callerOf(request));
  }

  #requeue(requests: Request[], areHeldBack: boolean): void {
    this.#queue = requests;
    this.#queuedBytes = 0;
    for (const request of requests) this.#queuedBytes += request.bytes.length;
    this.#heldBack = areHeldBack ? { count: requests.length, bytes: this.#queuedBytes } : NONE;
  }

  /**
   * An account's first request may take any free room. Further requests must keep the account within its
   * share.
   */
  #hasRoomFor({ bytes }: Request, caller: Digest): boolean {
    // The configured limit may be below the size of one large request.
    const bytesMax = Math.max(
      this.#limits.bytesMax,
      bytes.length > BUNDLE_BYTES_MAX ? 2 * REQUEST_BYTES_MAX : 0,
    );
    const held = this.#held.bytes;
    const total = held.total - this.#parkedBytes + bytes.length;
    if (2 * total <= bytesMax && (this.#limits.callerOf === undefined || !isUser(caller))) return true;
    if (held.ofAccount(caller) === 0) return total <= bytesMax;
    return isWithinQuota(held.counted(caller, bytes.length), total, bytesMax);
  }

  /** The held request with the same client, timestamp and digest. */
  #find({ client, timestamp, digest }: Request): Request | undefined {
    const held = this.#heldRequests.get(client)?.get(timestamp);
    return held?.digest === digest ? held : undefined;
  }

  #isHeld(request: Request): boolean {
    return this.#heldRequests.get(request.client)?.get(request.timestamp) === request;
  }

  #park(request: Request): void {
    if (!this.#isHeld(request) || this.#parkedRequests.has(request)) return;
    this.#awaitingCredit.delete(request);
    this.#parkedRequests.add(request);
    this.#parkedBytes += request.bytes.length;
  }

  #unpark(request: Request): void {
    this.#awaitingCredit.delete(request);
    if (this.#parkedRequests.delete(request)) this.#parkedBytes -= request.bytes.length;
  }

  #evict(): void {
    for (const request of this.#parkedRequests) {
      if (this.#held.bytes.total <= this.#limits.bytesMax) return;
      this.#forget(request);
    }
  }

  #forget(request: Request): void {
    const ofClient = this.#heldRequests.get(request.client);
    if (ofClient?.get(request.timestamp) !== request) return;
    this.#unpark(request);
    ofClient.delete(request.timestamp);
    if (ofClient.size === 0) this.#heldRequests.delete(request.client);
    this.#held.delete(request);
    this.#proposed?.delete(request);
    this.#heldBack = NONE;
  }

  #hold(request: Request, caller: Digest): void {
    const ofClient = this.#heldRequests.get(request.client) ?? new Map<number, Request>();
    ofClient.set(request.timestamp, request);
    this.#heldRequests.set(request.client, ofClient);
    this.#held.add(request, caller);
  }

  #enter(request: Request): void {
    this.#unpark(request);
    if (this.#limits.mayEnter?.(request) === false) this.#awaitingCredit.add(request);
    else this.#enqueue(request);
  }

  #enqueue(request: Request): void {
    this.#queue.push(request);
    this.#queuedBytes += request.bytes.length;
  }
}
