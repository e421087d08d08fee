import { NO_BYTES } from "@destiny/core/key-value/bytes";
import { type EtcdRequest, NUMBER_MAX } from "@destiny/core/key-value/etcd/requests";
import { fromStoredKey } from "@destiny/core/key-value/etcd/stored-key";
import type { LeaseKeys } from "@destiny/core/key-value/leases";
import { STORE_LIMITS } from "@destiny/core/key-value/limits";
import type { LeaseResult } from "@destiny/core/key-value/results";
import { pause } from "@destiny/system/time/waits";
import { AddressQuotas } from "../http/address-quotas.ts";
import { ofType } from "../store/ask-store.ts";
import type { Call } from "./call.ts";
import { etcdError, grpcErrorOf, Status } from "./errors.ts";
import type { EtcdStore } from "./etcd-store.ts";
import type { CallStream } from "./grpc/grpc-server.ts";
import { type Header, type Int64, type LeaseRequest, leaseFieldOf, leaseIdOf, numberOf } from "./messages.ts";

/** With its default settings, etcd raises a shorter time to live to this one. */
const TTL_SECONDS_MIN = 2;
/** The most renewals of one stream that are under way. The stream's further requests wait. */
const RENEWALS_MAX = 128;
/** The most lists of several pages that one address reads at a time. */
const LONG_LISTS_MAX = 4;
/** How long the first renewal of the newest lease lets other calls go first. */
const FIRST_RENEWAL_MILLIS = 10;

/** The methods of etcd's service `Lease`. */
export class LeaseService {
  readonly #store: EtcdStore;
  readonly #longLists = new AddressQuotas(LONG_LISTS_MAX);
  #newestLease: ReturnType<typeof leaseIdOf> | undefined;

  constructor(store: EtcdStore) {
    this.#store = store;
  }

  async grant(request: { readonly ttl: Int64; readonly id: Int64 }): Promise<object> {
    const ttl = Math.max(TTL_SECONDS_MIN, numberOf(request.ttl));
    if (ttl * 1_000 > STORE_LIMITS.ttlMillisMax) throw etcdError("long lease");
    const grant = { type: "lease", request: { type: "grant", ttlMillis: ttl * 1_000 } } as const;
    const chosen = leaseIdOf(request.id);
    const { header, lease } = await this.#ask(chosen === 0 ? grant : { ...grant, chosen });
    this.#newestLease = chosen || lease.lease;
    return { header, id: chosen === 0 ? lease.lease : request.id, ttl };
  }

  async revoke({ id }: LeaseRequest): Promise<object> {
    const { revision } = await this.#store.ask(requestAbout(id, "revoke"), "lease");
    return { header: this.#store.header(revision) };
  }

  async timeToLive({ id, keys }: LeaseRequest, call: Call): Promise<object> {
    // The keys come first, so that the time is recent, and a lease that ends between two pages is reported as ended.
    const paged = keys ? await this.#keysOf(id, call).catch(noneIfEnded) : [];
    const { header, lease } = await this.#askUnlessEnded("timeToLive", id);
    if (lease === null) return { header, id, ttl: -1 };
    const ttl = seconds(lease.remainingMillis);
    const grantedTtl = seconds(lease.ttlMillis);
    return { header, id, ttl, grantedTtl, keys: paged.map(fromStoredKey) };
  }

  /**
   * Renews leases side by side, because each renewal waits for the agreed time, and responds in the order of
   * the requests.
   */
  async keepAlive({ call, requests, send }: CallStream<LeaseRequest>): Promise<void> {
    const underWay: Promise<void>[] = [];
    for await (const { id } of requests) {
      const renewal = Promise.all([this.#renew(id), underWay.at(-1)]);
      const answered = renewal.then(([{ header, lease }]) =>
        send({ header, id, ttl: seconds(lease?.ttlMillis ?? 0) }),
      );
      // The client must learn of a failure now, and not with its next request.
      answered.catch((error: unknown) => call.end(grpcErrorOf(error) ?? etcdError("stopped")));
      if (underWay.push(answered) >= RENEWALS_MAX) await underWay.shift();
      await call.drained();
    }
    await underWay.at(-1);
  }

  /**
   * Clients renew a new lease at the moment when they take a lock with it. With f > 1 a renewal waits a round
   * trip for the agreed time, and so would a transaction behind that renewal.
   */
  async #renew(id: Int64): Promise<{ header: Header; lease: LeaseResult | null }> {
    if (leaseIdOf(id) === this.#newestLease) {
      this.#newestLease = undefined;
      await pause(this.#store.timing, FIRST_RENEWAL_MILLIS);
    }
    return this.#askUnlessEnded("keepAlive", id);
  }

  async leases(_: unknown, call: Call): Promise<object> {
    const leases: object[] = [];
    for (let from = 0; ;) {
      const { revision, answer } = await this.#store.ask({ type: "leasePage", from }, "leasePage");
      for (const id of answer.leases) leases.push({ id: leaseFieldOf(id) });
      if (answer.next === 0) return { header: this.#store.header(revision), leases };
      this.#continueList(call, from === 0);
      from = answer.next;
    }
  }

  async #keysOf(id: Int64, call: Call): Promise<Uint8Array[]> {
    const keys: Uint8Array[] = [];
    const lease = leaseIdOf(id);
    for (let from = NO_BYTES; ;) {
      const page: LeaseKeys = (await this.#store.ask({ type: "leaseKeys", lease, from }, "leaseKeys")).answer;
      keys.push(...page.keys);
      if (page.next === null) return keys;
      this.#continueList(call, from === NO_BYTES);
      from = page.next;
    }
  }

  /**
   * Called before each further page. A list of several pages takes a place until its call ends, because it is
   * held in memory.
   */
  #continueList(call: Call, isSecondPage: boolean): void {
    if (call.isOver) throw etcdError("stopped");
    if (!isSecondPage) return;
    if (!this.#longLists.hasRoom(call.address))
      throw etcdError("busy", "this address has reached its share of long lists of leases or their keys");
    call.onClose(this.#longLists.take(call.address));
  }

  async #ask(request: EtcdRequest): Promise<{ header: Header; lease: LeaseResult }> {
    const { revision, answer } = await this.#store.ask(request, "lease");
    return { header: this.#store.header(revision), lease: ofType(answer.result, "lease") };
  }

  /** etcd answers these two requests without an error if the lease does not exist. */
  async #askUnlessEnded(
    type: "keepAlive" | "timeToLive",
    id: Int64,
  ): Promise<{ header: Header; lease: LeaseResult | null }> {
    try {
      return await this.#ask(requestAbout(id, type));
    } catch (error) {
      if (grpcErrorOf(error)?.status !== Status.NotFound) throw error;
      return { header: this.#store.header(await this.#store.revision()), lease: null };
    }
  }
}

/** A request about an existing lease. No lease has the id 0, or `NUMBER_MAX`, which the store can encode. */
export function requestAbout(lease: Int64, type: "keepAlive" | "revoke" | "timeToLive"): EtcdRequest {
  const id = leaseIdOf(lease);
  if (typeof id === "number") return { type: "lease", request: { type, lease: id || NUMBER_MAX } };
  return { type: "lease", request: { type, lease: NUMBER_MAX }, chosen: id };
}

function noneIfEnded(error: unknown): [] {
  if (grpcErrorOf(error)?.status === Status.NotFound) return [];
  throw error;
}

function seconds(millis: number): number {
  return Math.floor(millis / 1_000);
}
