/** Lets the caller ask for the receipt of an operation until the operation is sent. */
export interface ReceiptOption {
  /**
   * If true, the operation is sent as a call for a receipt, and in a request of its own: a receipt shows all
   * results of its request.
   */
  readonly isWanted: boolean;
  /** If true, a query that is not answered yet is ordered, because the caller wants its proof or its slot. */
  readonly needsSlot?: boolean;
  /** If true, a reply without a proof waits for one. */
  readonly needsProof?: boolean;
  /** If set, the operation is rejected with this error instead of being sent. */
  readonly refusal: Error | undefined;
  /** Set to true when the operation goes into a request. Changing `isWanted` has no effect after that. */
  isSent: boolean;
}
