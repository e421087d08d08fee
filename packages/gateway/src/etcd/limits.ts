/**
 * Limits of the gateway's port for etcd's API. The limits of calls and connections come from
 * `--requests-max`.
 */
export const GRPC_LIMITS = {
  /**
   * The streams of one address, as a multiple of `--requests-max`. A kube-apiserver keeps a connection and a
   * stream for each version of each kind.
   */
  streamsPerCall: 4,
  /** The connections of all addresses, as a multiple of `--requests-max`. */
  connectionsPerCall: 8,
  /** The maximum size of a request: 1.5 MiB, as in etcd. */
  messageBytesMax: 1_572_864,
  /** The maximum size of a request's headers in HTTP/2, with 32 bytes for each header. */
  headerBytesMax: 16_384,
  /** The maximum size of the ranges in one response. Protocol Buffers allow no message of 2 GiB. */
  responseBytesMax: 2_146_435_072,
  /** The maximum size of the keys and values that one call sorts in memory: 64 MiB. */
  sortedBytesMax: 67_108_864,
  /** The ranges of one address keep 32 MiB until they are sent, and read further values while sending. */
  keptBytesMax: 33_554_432,
  /** The pages of up to 1.75 MiB that the ranges of one address read before they need them. */
  pagesAheadMax: 8,
  /** The bytes of large requests and responses that the calls of one address may hold: 128 MiB. */
  heldBytesMax: 134_217_728,
  /** The events that the watches of one address hold until their clients have read them: 128 MiB. */
  unreadBytesMax: 134_217_728,
  /** The watches of one address. All addresses together get twice as many. */
  watchesMax: 10_000,
  /**
   * The calls of one address that wait for a lock. Twice as many are below a replica's limit of waiting
   * reads.
   */
  waitersMax: 480,
  /**
   * A stream of watches that requires a leader ends after this time without a reply, which is longer than a
   * view change.
   */
  noLeaderSeconds: 15,
  /** A call ends if its client takes this long to send a unary request, or reads nothing for this long. */
  stallMillis: 30_000,
} as const;

/** Further limits of the JSON API. */
export const JSON_LIMITS = {
  /** The requests in the body of a streaming call. */
  requestsMax: 1_000,
  /** The requests of one connection that wait for the response to an earlier request. */
  pipelinedMax: 64,
} as const;
