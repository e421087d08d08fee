import type { KeyValue } from "./messages.ts";

/** The keys of a range that are too many to hold in memory. */
export class LongList {
  /** The size of all keys in an encoded `RangeResponse`. */
  readonly encodedBytes: number;
  /**
   * Reads the keys from the store, as fast as the caller takes them. Throws errors that `grpcErrorOf` maps.
   */
  readonly pages: () => AsyncIterable<readonly KeyValue[]>;

  constructor(encodedBytes: number, pages: () => AsyncIterable<readonly KeyValue[]>) {
    this.encodedBytes = encodedBytes;
    this.pages = pages;
  }
}

/**
 * The response of a unary call in which a {@link LongList} stands for the keys of one or more ranges or
 * deletions.
 */
export class LongResponse {
  readonly message: object;

  constructor(message: object) {
    this.message = message;
  }
}
