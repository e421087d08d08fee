/** Limits of the gateway's port for etcd's API. The limits of calls and connections come from `--requests-max`. */
export const GRPC_LIMITS = {
  /** The maximum size of a request: 500,000 bytes. */
  messageBytesMax: 500_000,
  /** The maximum size of the keys and values that one call reads: 64 MiB. */
  rangeBytesMax: 67_108_864,
  /** The bytes of large requests and responses that the calls of one address may hold: 128 MiB. */
  heldBytesMax: 134_217_728,
  /** The watches of one address. All addresses together get twice as many, which is below a replica's limit of waiting reads. */
  watchesMax: 500,
  /** A call ends if its client takes this long to send a unary request, or to read a response. */
  stallMillis: 30_000,
} as const;
