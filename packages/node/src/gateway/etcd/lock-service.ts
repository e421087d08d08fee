import type { Interval } from "@destiny/core/service/key-value/bytes";
import { NUMBER_MAX } from "@destiny/core/service/key-value/etcd/requests";
import { ofType } from "../store/ask-store.ts";
import { etcdError, GrpcError, Status } from "./errors.ts";
import type { EtcdStore } from "./etcd-store.ts";
import type { GrpcCall } from "./grpc-call.ts";
import { type Int64, leaseIdOf, numberOf } from "./messages.ts";
import { checkedKeyToPut, intervalOfRange } from "./store-steps.ts";
import type { WatchSettings } from "./watch-stream.ts";
import { WatchedEvents } from "./watched-events.ts";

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
    const compare = [
      { keys: intervalOfKey(key), target: "createRevision", operator: "=", operand: 0 },
    ] as const;
    const success = [{ type: "put", key, value: Buffer.alloc(0), lease, withPrevious: false }] as const;
    await this.#store.ask({ type: "transaction", compare, success, failure: [] }, "transaction");
    let revision: number | null = null;
    try {
      revision = await this.#awaitTurn(queue, key, call);
      return { header: this.#store.header(revision ?? 0), key };
    } finally {
      // A client that gets no key cannot unlock. If this call fails too, the key goes with its lease.
      if (revision === null) await this.unlock({ key }).catch(() => undefined);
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

  /** Resolves with the revision at which the key is the oldest of the queue, or with null if the client has gone. */
  async #awaitTurn(queue: Interval, key: Buffer, call: GrpcCall): Promise<number | null> {
    const gone = new AbortController();
    call.onClose(() => gone.abort());
    for (;;) {
      const { revision, entries, next } = await this.#store.runAlone({
        type: "range",
        keys: queue,
        revision: 0,
        take: NUMBER_MAX,
        withValues: false,
      });
      if (call.isOver) return null;
      if (next !== null)
        throw etcdError("too large", "the lock has more contenders than fit into one result");
      const ordered = entries.toSorted((a, b) => a.revisions.createRevision - b.revisions.createRevision);
      const place = ordered.findIndex((entry) => key.equals(entry.key));
      if (place < 0) throw new GrpcError(Status.Unknown, "mutex: session is expired");
      const before = ordered[place - 1];
      if (before === undefined) return revision;
      await this.#awaitChange(intervalOfKey(new Uint8Array(before.key)), revision, call.address, gone.signal);
    }
  }

  async #awaitChange(keys: Interval, revision: number, address: string, gone: AbortSignal): Promise<void> {
    const { answer } = await this.#store.ask({ type: "locate", keys, revision: revision + 1 }, "located");
    if (answer.compacted > revision || gone.aborted) return;
    if (!this.#places.hasRoom(address))
      throw etcdError("busy", "this address has reached its share of watches");
    const free = this.#places.take(address);
    const done = new AbortController();
    gone.addEventListener("abort", () => done.abort(), { signal: done.signal });
    try {
      const events = new WatchedEvents(this.#store.events, {
        keys,
        after: answer.after,
        signal: done.signal,
        onReady: () => undefined,
      });
      await events.peek();
    } finally {
      done.abort();
      free();
    }
  }

  async #grant(): Promise<number> {
    const request = { type: "grant", ttlMillis: OWN_LEASE_MILLIS } as const;
    return ofType((await this.#store.ask({ type: "lease", request }, "lease")).answer.result, "lease").lease;
  }
}

function intervalOfKey(key: Uint8Array): Interval {
  return intervalOfRange({ key, rangeEnd: null });
}
