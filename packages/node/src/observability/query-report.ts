/** A query whose reads take a slot, because its service has rules before "0.7" and the query may have a cache. */
export interface OrderedQuery {
  readonly name: string;
  /** What could hold the cache, such as `RATES at service.ts:12`. */
  readonly cause: string;
}

/** What a replica knows about the queries of a service that runs in the realm. */
export interface QueryReport {
  readonly ordered: readonly OrderedQuery[];
  /** The queries that have had another result with used modules than with new ones. */
  readonly stale: readonly string[];
}
