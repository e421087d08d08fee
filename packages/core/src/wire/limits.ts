/** Limits on sizes and counts in messages. A frame that exceeds a limit is rejected during decoding. */
export const LIMITS = {
  /** The maximum size of one command's operation: 512 KiB. */
  operationBytesMax: 524_288,
  /** The maximum size of one signed request with all its commands, without its session: 1 MiB. */
  requestBytesMax: 1_048_576,
  /** The maximum number of commands in one signed request. */
  requestCommandsMax: 4096,
  /**
   * The maximum size of a batch, which allows for the request that crosses the size of a full batch: 2 MiB.
   */
  batchBytesMax: 2_097_152,
  /** The maximum size of a proposed value in any instance: 2 MiB. */
  valueBytesMax: 2_097_152,
  /**
   * The maximum number of evidence items in one proposal of DQBFT's ordering instance (O-instance), which has
   * one per reference.
   */
  evidenceMax: 1024,
  /** The maximum size of a share of a certificate, in any scheme. */
  shareBytesMax: 192,
  /**
   * The maximum size of a certificate: an aggregate with a bitmap of 1024 signers, or a list of 17
   * signatures.
   */
  certificateBytesMax: 1152,
  /** The maximum size of a certificate that lists a quorum's individual signatures: 36 kB at n = 1024. */
  evidenceBytesMax: 36_864,
  /** The maximum size of a frame between replicas: 4 MiB. */
  frameBytesMax: 4_194_304,
  /** The maximum total size of one request's results: 3 MiB, so that a reply fits into its frame. */
  requestResultsBytesMax: 3_145_728,
  /** An ordered entry executes no further requests once its results have reached this size: 64 MiB. */
  entryResultsBytesMax: 67_108_864,
  /** The maximum size of one command's result: 256 KiB. */
  resultBytesMax: 262_144,
  /**
   * The maximum size of an operation of the store, of its result, and of its events:
   * 1.75 MiB. An operation or a result above the usual limit needs a request of its own
   * (docs/design.md#large-results).
   */
  largeBytesMax: 1_835_008,
  /** The maximum size of a page of the state tree, which only a page with one entry can reach: 2 MiB. */
  pageBytesMax: 2_097_152,
} as const;
