import { LIMITS } from "@destiny/core/wire/limits";
import type { ReceiptOption } from "./receipt-option.ts";
import type { SizedOperation } from "./result-window.ts";
import type { Sequencing } from "./sequencing.ts";

/** Upper bounds on the encoding overhead of a request and of each operation. */
const REQUEST_OVERHEAD_BYTES = 256;
const OPERATION_OVERHEAD_BYTES = 8;

/** What decides with which others an operation may share a request. */
export interface BundledOperation extends SizedOperation {
  readonly receipt: ReceiptOption | undefined;
  readonly sequencing: Sequencing | undefined;
}

/**
 * Returns the longest prefix of the queue that fits in one request and whose results, at their maximum size,
 * fit in one reply. A call for a receipt, a large operation and an operation with a large result are bundles
 * of their own. A barrier ends its bundle, as does the operation with which the bundle reaches `bundleBytes`.
 */
export function nextBundle<Operation extends BundledOperation>(
  queue: Iterable<Operation>,
  bundleBytes: number,
): readonly Operation[] {
  let bytes = REQUEST_OVERHEAD_BYTES;
  let resultBytes = 0;
  const bundle: Operation[] = [];
  for (const each of queue) {
    const isAlone =
      each.receipt?.isWanted === true ||
      each.operation.length > LIMITS.operationBytesMax ||
      each.resultBytes >= LIMITS.largeBytesMax;
    bytes += each.operation.length + OPERATION_OVERHEAD_BYTES;
    resultBytes += each.resultBytes;
    const full =
      bundle.length >= LIMITS.requestCommandsMax ||
      bytes > LIMITS.requestBytesMax ||
      resultBytes > LIMITS.requestResultsBytesMax;
    if ((full || isAlone) && bundle.length > 0) break;
    bundle.push(each);
    if (isAlone || bytes >= bundleBytes || each.sequencing?.barrier?.isNeeded() === true) break;
  }
  return bundle;
}
