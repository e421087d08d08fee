import { awaitTurn, type Listing, type LockEntry } from "@destiny/client/store/lock-queue";
import type { Interval } from "@destiny/core/service/key-value/bytes";
import { type EtcdRange, NUMBER_MAX } from "@destiny/core/service/key-value/etcd/requests";
import { ofType } from "../store/ask-store.ts";
import { nextChange } from "../store/lock-route.ts";
import { etcdError, GrpcError, Status } from "./errors.ts";
import type { EtcdStore } from "./etcd-store.ts";
import type { GrpcCall } from "./grpc-call.ts";
import { type Int64, leaseIdOf, numberOf } from "./messages.ts";
import { checkedKeyToPut, intervalOfRange } from "./store-steps.ts";
import type { WatchSettings } from "./watch-stream.ts";

/** A lock that is asked for without a lease gets one of this length, as in etcd. Nobody renews that lease. */
const OWN_LEASE_MILLIS = 60_000;

/**
 * The methods of etcd's service `Lock`, which clients use that have no lock of their own. Each contender puts the key `NAME/LEASE`, and
 * the key that was created first holds the lock, so these locks and those of etcd's Go client exclude each other.
 */
export class LockService {
  readonly #store: EtcdStore;
  readonly #places: WatchSettings["places"];

  constructor({ store, places }: WatchSettings) {
    this.#store = store;
    this.#places = places;
  }

  async lock(request: { readonly name: Uint8Array; readonly lease: Int64 }, call: GrpcCall): Promise<object> {
    const named = (end: string): Buffer => Buffer.concat([Buffer.from(request.name), Buffer.from(end)]);
    const queue = intervalOfRange({ key: checkedKeyToPut(named("/")), rangeEnd: named("0") });
    const lease = numberOf(request.lease) === 0 ? await this.#grant() : leaseIdOf(request.lease);
    const key = checkedKeyToPut(named(`/${lease.toString(16)}`));
    const [keys, name] = [intervalOfKey(key), key.toString("latin1")];
    const gone = new AbortController();
    call.onClose(() => gone.abort());
    const waitFor = (other: string, revision: number): Promise<void> =>
      this.#awaitChange(Buffer.from(other, "latin1"), revision, call, gone.signal);
    for (let at = await this.#join(keys, lease); at !== null; at = await this.#join(keys, lease))
      await waitFor(name, at);
    try {
      const isOwn = (entry: LockEntry): boolean => entry.key === name && [0, lease].includes(entry.lease);
      const turn = await awaitTurn({ isOwn, list: () => this.#list(queue), waitFor });
      if (turn === null || call.isOver) throw new GrpcError(Status.Unknown, "mutex: session is expired");
      return { header: this.#store.header(turn.revision), key };
    } catch (error) {
      // A client that gets no key cannot unlock. If this call fails too, the key goes with its lease.
      const compare = [{ keys, target: "lease", operator: "=", operand: lease }] as const;
      const success = [{ type: "delete", keys, withPrevious: false }] as const;
      await this.#store.execute({ type: "transaction", compare, success, failure: [] }).catch(() => null);
      throw error;
    }
  }

  async unlock({ key }: { readonly key: Uint8Array }): Promise<object> {
    const { revision } = await this.#store.runAlone({
      type: "delete",
      keys: intervalOfKey(key),
      withPrevious: false,
    });
    return { header: this.#store.header(revision) };
  }

  /** Creates a contender's key. Returns null, or the revision at which another lease has the key, as the lease 10 of a native lock has that of 16. */
  async #join(keys: Interval, lease: number): Promise<number | null> {
    const compare = [{ keys, target: "createRevision", operator: "=", operand: 0 }] as const;
    const put = { type: "put", key: keys.start, value: Buffer.alloc(0), lease, withPrevious: false } as const;
    const request = { type: "transaction", compare, success: [put], failure: [listingOf(keys)] } as const;
    const { revision, answer } = await this.#store.ask(request, "transaction");
    const found = answer.succeeded ? undefined : ofType(answer.results[0], "range").entries[0];
    return [0, lease].includes(found?.revisions.lease ?? 0) ? null : revision;
  }

  /** As in etcd, every key of the range is a contender. A key's text has one character for each byte. */
  async #list(queue: Interval): Promise<Listing> {
    const { revision, entries: found, next } = await this.#store.runAlone(listingOf(queue));
    if (next !== null) throw etcdError("too large", "the lock has more contenders than fit into one result");
    const entries = found.map((each) => ({
      key: Buffer.from(each.key).toString("latin1"),
      ...each.revisions,
    }));
    return { revision, entries };
  }

  async #awaitChange(key: Buffer, revision: number, call: GrpcCall, gone: AbortSignal): Promise<void> {
    const keys = intervalOfKey(key);
    const { answer } = await this.#store.ask({ type: "locate", keys, revision: revision + 1 }, "located");
    if (answer.compacted <= revision && !call.isOver) {
      if (!this.#places.hasRoom(call.address))
        throw etcdError("busy", "this address has reached its share of watches");
      await nextChange(this.#store.events, key, answer.after, gone).finally(this.#places.take(call.address));
    }
    if (call.isOver) throw etcdError("stopped");
  }

  async #grant(): Promise<number> {
    const request = { type: "grant", ttlMillis: OWN_LEASE_MILLIS } as const;
    return ofType((await this.#store.ask({ type: "lease", request }, "lease")).answer.result, "lease").lease;
  }
}

function intervalOfKey(key: Uint8Array): Interval {
  return intervalOfRange({ key, rangeEnd: null });
}

function listingOf(keys: Interval): EtcdRange {
  return { type: "range", keys, revision: 0, take: NUMBER_MAX, withValues: false };
}
