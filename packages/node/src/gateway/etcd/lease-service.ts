import type { LeaseRequest as StoreLeaseRequest } from "@destiny/core/service/key-value/etcd/requests";
import { fromStoredKey } from "@destiny/core/service/key-value/etcd/stored-key";
import { STORE_LIMITS } from "@destiny/core/service/key-value/limits";
import type { LeaseResult } from "@destiny/core/service/key-value/results";
import { ofType } from "../store/ask-store.ts";
import { etcdError, grpcErrorOf, Status } from "./errors.ts";
import type { EtcdStore } from "./etcd-store.ts";
import type { CallStream } from "./grpc/grpc-server.ts";
import { type Header, type Int64, type LeaseRequest, leaseIdOf, numberOf } from "./messages.ts";

/** With its default settings, etcd raises a shorter time to live to this one. */
const TTL_SECONDS_MIN = 2;
/** The most renewals of one stream that are under way. The stream's further requests wait. */
const RENEWALS_MAX = 128;

/** The methods of etcd's service `Lease`. */
export class LeaseService {
  readonly #store: EtcdStore;

  constructor(store: EtcdStore) {
    this.#store = store;
  }

  async grant(request: { readonly ttl: Int64; readonly id: Int64 }): Promise<object> {
    if (numberOf(request.id) !== 0) throw etcdError("not capable", "the store chooses the id of a lease");
    const ttl = Math.max(TTL_SECONDS_MIN, numberOf(request.ttl));
    if (ttl * 1_000 > STORE_LIMITS.ttlMillisMax) throw etcdError("long lease");
    const { header, lease } = await this.#ask({ type: "grant", ttlMillis: ttl * 1_000 });
    return { header, id: lease.lease, ttl };
  }

  async revoke({ id }: LeaseRequest): Promise<object> {
    const request = { type: "revoke", lease: leaseIdOf(id) } as const;
    return {
      header: this.#store.header((await this.#store.ask({ type: "lease", request }, "lease")).revision),
    };
  }

  async timeToLive({ id, keys }: LeaseRequest): Promise<object> {
    const { header, lease } = await this.#askUnlessEnded("timeToLive", id);
    if (lease === null) return { header, id, ttl: -1 };
    const [ttl, grantedTtl] = [seconds(lease.remainingMillis), seconds(lease.ttlMillis)];
    return { header, id, ttl, grantedTtl, keys: keys ? lease.keys.map(fromStoredKey) : [] };
  }

  async leases(): Promise<object> {
    const { revision, answer } = await this.#store.ask({ type: "leases" }, "leases");
    return { header: this.#store.header(revision), leases: answer.leases.map((id) => ({ id })) };
  }

  /** Renews leases side by side, because each renewal waits for the agreed time, and responds in the order of the requests. */
  async keepAlive({ call, requests, send }: CallStream<LeaseRequest>): Promise<void> {
    const underWay: Promise<void>[] = [];
    for await (const { id } of requests) {
      const renewal = Promise.all([this.#askUnlessEnded("keepAlive", id), underWay.at(-1)]);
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

  async #ask(request: StoreLeaseRequest): Promise<{ header: Header; lease: LeaseResult }> {
    const { revision, answer } = await this.#store.ask({ type: "lease", request }, "lease");
    return { header: this.#store.header(revision), lease: ofType(answer.result, "lease") };
  }

  /** etcd answers these two requests without an error if the lease does not exist. */
  async #askUnlessEnded(
    type: "keepAlive" | "timeToLive",
    id: Int64,
  ): Promise<{ header: Header; lease: LeaseResult | null }> {
    try {
      return await this.#ask({ type, lease: leaseIdOf(id) });
    } catch (error) {
      if (grpcErrorOf(error)?.status !== Status.NotFound) throw error;
      return { header: this.#store.header(await this.#store.revision()), lease: null };
    }
  }
}

function seconds(millis: number): number {
  return Math.floor(millis / 1_000);
}
