import type { KeyValue } from "./messages.ts";

/** The keys of a range, or the events of a revision, that are encoded page by page. */
export class LongList<Item extends object = KeyValue> {
  /** The size of all items in the encoded response. */
  readonly encodedBytes: number;
  /**
   * Reads the items as fast as the caller takes them. Throws errors that `grpcErrorOf` maps.
   */
  readonly pages: () => AsyncIterable<readonly Item[]>;

  constructor(encodedBytes: number, pages: () => AsyncIterable<readonly Item[]>) {
    this.encodedBytes = encodedBytes;
    this.pages = pages;
  }
}

/** A response that has one or more {@link LongList}s in place of lists. */
export class LongResponse {
  readonly message: object;

  constructor(message: object) {
    this.message = message;
  }
}
