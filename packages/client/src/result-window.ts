import { CLIENT_BYTES_MAX } from "@destiny/core/replica/kept-replies";
import { OperationKind } from "@destiny/core/service/operation";

/** An operation, and the largest result that it can have. */
export interface Sized {
  readonly operation: Uint8Array;
  readonly resultBytes: number;
}

export function isQuery({ operation }: Sized): boolean {
  return operation[0] === OperationKind.Query;
}

/** Whether replicas may forget the oldest of these results before the client has read it. */
export function exceedsKeptBytes(resultBytes: number): boolean {
  return resultBytes > CLIENT_BYTES_MAX;
}

/**
 * Estimates the bytes of results that are under way. Replicas keep a client's latest reply, and earlier replies only up to
 * {@link CLIENT_BYTES_MAX}; a client that has more under way cannot ask again for a reply that it missed. The size of a result is
 * unknown until it arrives, so the estimate is the largest recent result of the same kind, query or command.
 */
export class ResultWindow {
  /** By {@link isQuery}. A kind without an entry may have results of any size. */
  readonly #largest = new Map<boolean, number>();

  /** Whether replicas are expected to keep the results of all these bundles at once. */
  fits(bundles: Iterable<readonly Sized[]>): boolean {
    let bytes = 0;
    for (const bundle of bundles) {
      for (const each of bundle) {
        bytes += Math.min(each.resultBytes, this.#largest.get(isQuery(each)) ?? each.resultBytes);
      }
    }
    return !exceedsKeptBytes(bytes);
  }

  /** A bundle was answered with results of these sizes. The estimate rises at once and falls by half for each bundle. */
  observe(bundle: readonly Sized[], sizes: readonly number[]): void {
    const seen = new Map<boolean, number>();
    for (const [position, each] of bundle.entries()) {
      seen.set(isQuery(each), Math.max(seen.get(isQuery(each)) ?? 0, sizes[position] ?? 0));
    }
    for (const [kind, bytes] of seen) {
      this.#largest.set(kind, Math.max(bytes, Math.floor((this.#largest.get(kind) ?? 0) / 2)));
    }
  }

  /** The estimate was too low: a reply was lost. */
  reset(): void {
    this.#largest.clear();
  }
}
