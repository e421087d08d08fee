import { CLIENT_BYTES_MAX } from "@destiny/core/replica/state/retention/kept-replies";
import { decodeRequest, onlyReads } from "@destiny/core/service/key-value/requests";
import { OperationKind } from "@destiny/core/service/operation";
import { unlessMalformed } from "@destiny/core/wire/reader";

/** An operation, and the maximum size of its result in bytes. */
export interface SizedOperation {
  readonly operation: Uint8Array;
  resultBytes: number;
}

export function isQuery({ operation }: SizedOperation): boolean {
  return operation[0] === OperationKind.Query;
}

/**
 * Whether an operation of the store changes no key. A connection's first reads are commands, because they may
 * build the index.
 */
export function isStoreRead(each: SizedOperation): boolean {
  if (isQuery(each)) return true;
  return unlessMalformed(() => onlyReads(decodeRequest(each.operation.subarray(1)))) === true;
}

/**
 * Whether results of this total size exceed the bytes that replicas keep for one client. Replicas then
 * discard the oldest result, possibly before the client has received that result.
 */
export function exceedsKeptBytes(resultBytes: number): boolean {
  return resultBytes > CLIENT_BYTES_MAX;
}

/**
 * Estimates the total size of the results of the requests in flight. Replicas keep a client's latest reply,
 * and earlier replies only up to {@link CLIENT_BYTES_MAX}. A client with more results in flight cannot ask
 * again for a reply that was lost. The size of a result is unknown until the result arrives, so the estimate
 * is the largest recent result of the same kind, query or command.
 */
export class ResultWindow {
  /**
   * The largest recent result of queries (key true) and of commands (key false). Without an entry, the
   * maximum size is assumed.
   */
  readonly #largestResultBytes = new Map<boolean, number>();

  /** Whether replicas are expected to keep the results of all these bundles at once. */
  fits(bundles: Iterable<readonly SizedOperation[]>): boolean {
    let bytes = 0;
    for (const bundle of bundles) {
      for (const each of bundle) {
        // Only an operation whose result is known to be large has such a maximum.
        if (each.resultBytes > CLIENT_BYTES_MAX) return false;
        bytes += Math.min(each.resultBytes, this.#largestResultBytes.get(isQuery(each)) ?? each.resultBytes);
      }
    }
    return !exceedsKeptBytes(bytes);
  }

  /**
   * Records the sizes of a bundle's results. A larger result raises the estimate at once; otherwise the
   * estimate falls by at most half for each bundle.
   */
  observe(bundle: readonly SizedOperation[], sizes: readonly number[]): void {
    const seen = new Map<boolean, number>();
    for (const [position, each] of bundle.entries()) {
      seen.set(isQuery(each), Math.max(seen.get(isQuery(each)) ?? 0, sizes[position] ?? 0));
    }
    for (const [kind, bytes] of seen) {
      this.#largestResultBytes.set(
        kind,
        Math.max(bytes, Math.floor((this.#largestResultBytes.get(kind) ?? 0) / 2)),
      );
    }
  }

  /** Discards the estimates. Called when a reply was lost, which shows that the estimates were too low. */
  reset(): void {
    this.#largestResultBytes.clear();
  }
}
