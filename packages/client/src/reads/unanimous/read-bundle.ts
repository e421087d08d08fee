import { BUNDLE_QUERIES_MAX, BUNDLE_QUERY_BYTES_MAX } from "@destiny/core/wire/clients/unanimous-reads";
import type { LaneName, OperationCall } from "../../session/queue/call.ts";

const LENGTH_BYTES = 4;
/** A bundle ends when its results would have this size, if they are like the recent ones. */
const EXPECTED_BYTES_MAX = 1_048_576;

/** A query that tries to do without a slot. */
export interface Read {
  readonly call: OperationCall;
  /** The lane in which the query is ordered otherwise. The lanes for reads are a gateway's. */
  readonly lane: LaneName;
  /** The query as a text. */
  readonly name: string;
  /** The time in milliseconds, by the line's clock, at which the read is ordered. */
  dueAt: number;
  /** The index of the query in its bundle. */
  index: number;
}

export interface ReadBundle {
  readonly reads: readonly Read[];
  readonly queries: readonly Uint8Array[];
}

/** Whether a query is short enough for a bundle. */
export function fitsBundle(query: Uint8Array): boolean {
  return LENGTH_BYTES + query.length <= BUNDLE_QUERY_BYTES_MAX;
}

/** Removes the first reads that fit into one bundle. Equal queries are sent once. */
export function takeBundle(waiting: Set<Read>, resultBytes: number): ReadBundle {
  const countMax = Math.min(BUNDLE_QUERIES_MAX, Math.max(1, EXPECTED_BYTES_MAX / resultBytes));
  const reads: Read[] = [];
  const queries: Uint8Array[] = [];
  const indexes = new Map<string, number>();
  let bytes = 0;
  for (const read of waiting) {
    const { operation, receipt } = read.call;
    read.index = indexes.get(read.name) ?? queries.length;
    if (read.index === queries.length) {
      bytes += LENGTH_BYTES + operation.length;
      if (queries.length + 1 > countMax || bytes > BUNDLE_QUERY_BYTES_MAX) break;
      queries.push(operation);
      indexes.set(read.name, read.index);
    }
    if (receipt !== undefined) receipt.isSent = true;
    waiting.delete(read);
    reads.push(read);
  }
  return { reads, queries };
}
