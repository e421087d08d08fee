import { compareBytes, NO_BYTES } from "@destiny/core/service/key-value/bytes";
import type { KeysResult } from "@destiny/core/service/key-value/etcd/results";
import type { Listed } from "@destiny/core/service/key-value/results";
import { etcdError } from "./errors.ts";
import type { EtcdStore } from "./etcd-store.ts";
import type { GrpcCall } from "./grpc-call.ts";
import { GRPC_LIMITS } from "./limits.ts";
import { type Int64, keyValueOf, numberOf, type RangeRequest } from "./messages.ts";
import { rangeOf, SORT_ORDERS, SORT_TARGETS } from "./store-steps.ts";

/** The memory that a listed key takes in the gateway, apart from the bytes of the key and the value. */
const ENTRY_OVERHEAD_BYTES = 256;

/** Makes the responses to the ranges of one call. */
export class RangeResponses {
  readonly #store: EtcdStore;
  readonly #call: GrpcCall;
  #bytesLeft: number = GRPC_LIMITS.rangeBytesMax;

  constructor(store: EtcdStore, call: GrpcCall) {
    this.#store = store;
    this.#call = call;
  }

  /** Reads the rest of a range at the revision of its first page, and then filters, sorts and limits the keys. */
  async complete(request: RangeRequest, first: KeysResult): Promise<object> {
    const { count, entries } = first.next === null ? first : await this.#readRest(request, first);
    const selected = entries.filter(
      ({ revisions }) =>
        isWithin(revisions.modRevision, request.minModRevision, request.maxModRevision) &&
        isWithin(revisions.createRevision, request.minCreateRevision, request.maxCreateRevision),
    );
    selected.sort(orderOf(request));
    const limit = numberOf(request.limit) > 0 ? numberOf(request.limit) : selected.length;
    const kvs = selected
      .slice(0, limit)
      .map((entry) => keyValueOf(request.keysOnly ? { ...entry, value: NO_BYTES } : entry));
    return { header: { revision: first.revision }, kvs, more: selected.length > limit, count };
  }

  async #readRest(request: RangeRequest, first: KeysResult): Promise<Pick<KeysResult, "count" | "entries">> {
    const step = rangeOf(request);
    const revision = step.revision || first.revision;
    const entries = [...first.entries];
    let { count, next } = first;
    while (next !== null && !this.#call.isOver) {
      const keys = { start: next.length === 0 ? step.keys.start : next, end: step.keys.end };
      const page = await this.#store.runAlone({
        ...step,
        keys,
        revision,
        take: Math.max(0, step.take - count),
      });
      this.#hold(page.entries);
      entries.push(...page.entries);
      [count, next] = [count + page.count, page.next];
    }
    return { count, entries };
  }

  #hold(entries: readonly Listed[]): void {
    const bytes = entries.reduce(
      (sum, { key, value }) => sum + ENTRY_OVERHEAD_BYTES + key.length + value.length,
      0,
    );
    this.#bytesLeft -= bytes;
    if (this.#bytesLeft < 0) {
      throw etcdError(
        "too large",
        `a call may read ${GRPC_LIMITS.rangeBytesMax} bytes: give a limit, and sort by ascending keys`,
      );
    }
    this.#call.hold(bytes);
  }
}

/** A bound of 0 is no bound. */
function isWithin(revision: number, min: Int64, max: Int64): boolean {
  return revision >= numberOf(min) && (numberOf(max) === 0 || revision <= numberOf(max));
}

/** Keys that the order does not tell apart stay in the order of their bytes. */
function orderOf({ sortOrder, sortTarget }: RangeRequest): (a: Listed, b: Listed) => number {
  const sign = SORT_ORDERS[sortOrder] === "descending" ? -1 : 1;
  const target = SORT_TARGETS[sortTarget] ?? "key";
  if (target === "key" || target === "value") return (a, b) => sign * compareBytes(a[target], b[target]);
  return (a, b) => sign * (a.revisions[target] - b.revisions[target]);
}
