import { awaitTurn, type Listing, type LockEntry } from "@destiny/client/store/lock-queue";
import { compareBytes } from "@destiny/core/kernel/bytes";
import { type Interval, NO_BYTES } from "@destiny/core/key-value/bytes";
import { type EtcdRange, NUMBER_MAX } from "@destiny/core/key-value/etcd/requests";
import type { EtcdLeaseId } from "@destiny/core/key-value/lease-id";
import type { Revisions } from "@destiny/core/key-value/results";
import { ofType } from "../store/ask-store.ts";
import { nextChange } from "../store/lock-route.ts";
import { type Call, closingOf } from "./call.ts";
import { etcdError } from "./errors.ts";
import type { EtcdStore } from "./etcd-store.ts";
import { type Int64, type KeyValue, keyValueOf, leaseIdOf, numberOf } from "./messages.ts";
import { isBusy, repeated } from "./repeat.ts";
import { checkedKeyToPut, intervalOfRange } from "./store-steps.ts";
import type { WatchSettings } from "./watch/watch-stream.ts";

/** A contender without a lease gets one of this length, as in etcd. Nobody renews that lease. */
const OWN_LEASE_MILLIS = 60_000;

/** The place of the contender that has become the first. */
interface Turn {
  readonly revision: number;
  readonly key: Uint8Array;
  readonly lease: EtcdLeaseId;
  readonly createRevision: number;
}

/**
 * One call's view of the queue of a lock or an election. Each contender puts the key `NAME/LEASE`, and the
 * key that was created first wins, as with etcd's Go client.
 */
export class Contenders {
  readonly #store: EtcdStore;
  readonly #places: WatchSettings["places"];
  readonly #prefix: Uint8Array;
  readonly #queue: Interval;
  readonly #call: Call;
  readonly #closed: AbortSignal;

  constructor({ store, places }: WatchSettings, name: Uint8Array, call: Call) {
    this.#store = store;
    this.#places = places;
    this.#prefix = checkedKeyToPut(extended(name, "/"));
    this.#queue = intervalOfRange({ key: this.#prefix, rangeEnd: extended(name, "0") });
    this.#call = call;
    this.#closed = closingOf(call);
  }

  /**
   * Joins the queue, and waits to be its first. Rejects with `expired` if the contender's key goes before
   * that.
   */
  async contend(
    request: { readonly lease: Int64; readonly value?: Uint8Array },
    expired: Error,
  ): Promise<Turn> {
    const lease = numberOf(request.lease) === 0 ? await this.#grant() : leaseIdOf(request.lease);
    const key = Buffer.from(checkedKeyToPut(extended(this.#prefix, lease.toString(16))));
    const keys = intervalOfKey(key);
    const name = key.toString("latin1");
    const join = (): Promise<number | null> => this.#join(keys, lease, request.value);
    for (let at = await join(); at !== null; at = await join()) await this.awaitChange(key, at);
    try {
      const turn = await awaitTurn({
        isOwn: (entry: LockEntry) => entry.key === name && mayBelongTo(lease, entry),
        list: () => this.#list(),
        waitFor: (other, revision) => this.awaitChange(Buffer.from(other, "latin1"), revision),
      });
      if (turn === null || this.#call.isOver) throw expired;
      return { revision: turn.revision, key, lease, createRevision: turn.own.createRevision };
    } catch (error) {
      // A client that gets no key cannot leave the queue. If this call fails too, the key goes with its lease.
      const compare = [{ keys, target: "lease", operator: "=", operand: lease }] as const;
      const success = [{ type: "delete", keys, withPrevious: false }] as const;
      await this.#store.execute({ type: "transaction", compare, success, failure: [] }).catch(() => null);
      throw error;
    }
  }

  /** The first contender with its value, if there is one. */
  async first(): Promise<{ readonly revision: number; readonly kv?: KeyValue }> {
    while (!this.#call.isOver) {
      const listing = await this.#list();
      const [oldest] = listing.entries.toSorted((a, b) => a.createRevision - b.createRevision);
      if (oldest === undefined) return { revision: listing.revision };
      const keys = intervalOfKey(Buffer.from(oldest.key, "latin1"));
      const { revision, entries } = await this.#read(() => this.#store.runAlone(listingOf(keys, true)));
      const [kv] = entries.map(keyValueOf);
      // The oldest key stays the oldest for as long as it exists.
      if (kv?.createRevision === oldest.createRevision) return { revision, kv };
    }
    throw etcdError("stopped");
  }

  /**
   * Resolves at the first change of a key after a revision, or earlier. Without a key, any change of the
   * queue counts.
   */
  async awaitChange(key: Uint8Array | undefined, revision: number): Promise<void> {
    const { address } = this.#call;
    const keys = key === undefined ? this.#queue : intervalOfKey(key);
    const { answer } = await this.#read(() =>
      this.#store.ask({ type: "locate", keys, revision: revision + 1 }, "located"),
    );
    if (answer.compacted <= revision && !this.#call.isOver) {
      if (!this.#places.hasRoom(address))
        throw etcdError("busy", "this address has reached its share of waiting calls");
      const filter = { key: keys.start, isPrefix: key === undefined };
      await nextChange(this.#store.events, filter, answer.after, this.#closed).finally(
        this.#places.take(address),
      );
    }
    if (this.#call.isOver) throw etcdError("stopped");
  }

  /**
   * Creates a contender's key, or gives it the value. Returns null, or the revision at which another lease
   * has the key, as the lease 10 of a native lock has that of the chosen id 16.
   */
  async #join(keys: Interval, lease: EtcdLeaseId, value: Uint8Array | undefined): Promise<number | null> {
    const put = {
      type: "put",
      key: keys.start,
      value: value ?? NO_BYTES,
      lease,
      withPrevious: false,
    } as const;
    for (let operand = 0; ;) {
      const compare = [{ keys, target: "modRevision", operator: "=", operand }] as const;
      const failure = [listingOf(keys, value !== undefined)];
      const request = { type: "transaction", compare, success: [put], failure } as const;
      const { revision, answer } = await this.#store.ask(request, "transaction");
      const found = answer.succeeded ? undefined : ofType(answer.results[0], "range").entries[0];
      if (found === undefined) return null;
      if (!mayBelongTo(lease, found.revisions)) return revision;
      if (compareBytes(found.value, put.value) === 0) return null;
      operand = found.revisions.modRevision;
    }
  }

  /** As in etcd, every key of the range is a contender. A key's text has one character for each byte. */
  async #list(): Promise<Listing> {
    const {
      revision,
      entries: found,
      next,
    } = await this.#read(() => this.#store.runAlone(listingOf(this.#queue, false)));
    if (next !== null) throw etcdError("too large", "there are more contenders than fit into one result");
    const entries = found.map((entry) => ({
      ...entry.revisions,
      key: Buffer.from(keyValueOf(entry).key).toString("latin1"),
    }));
    return { revision, entries };
  }

  /** An overload must not cost a contender its place, or an observer its stream. */
  #read<T>(read: () => Promise<T>): Promise<T> {
    return repeated(this.#store.timing, read, () => this.#call.isOver, isBusy);
  }

  async #grant(): Promise<number> {
    const request = { type: "grant", ttlMillis: OWN_LEASE_MILLIS } as const;
    return ofType((await this.#store.ask({ type: "lease", request }, "lease")).answer.result, "lease").lease;
  }
}

/** The store's interval that holds only this key. */
export function intervalOfKey(key: Uint8Array): Interval {
  return intervalOfRange({ key, rangeEnd: NO_BYTES });
}

/** Whether a key has this lease or none. */
function mayBelongTo(
  id: EtcdLeaseId,
  { lease, chosenLease }: Pick<Revisions, "lease" | "chosenLease">,
): boolean {
  return lease === 0 || (chosenLease ?? lease) === id;
}

function listingOf(keys: Interval, withValues: boolean): EtcdRange {
  return { type: "range", keys, revision: 0, take: NUMBER_MAX, withValues };
}

function extended(start: Uint8Array, end: string): Buffer {
  return Buffer.concat([Buffer.from(start), Buffer.from(end)]);
}
