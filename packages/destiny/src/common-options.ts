/**
 * What every `connect` may be told, in Node and in browsers. All have defaults. Its file imports nothing:
 * pages are compiled without the types of Node.
 */
export interface CommonOptions {
  /** Number of the replica that is to propose this client's commands. Without it, the nearest one does. */
  readonly coordinator?: number;
  /**
   * Whether calls that are under way together execute in the order in which they were made: true. With false,
   * and without `coordinator`, the connection uses all coordinators at once while the links between the
   * replicas are the limit.
   */
  readonly ordered?: boolean;
  /**
   * Whether queries may be answered without a slot. `withProof()` after such an answer can give a proof that
   * needs a verifier of 0.6.0 or later. True by default only in a cluster founded at feature level 6 or higher.
   */
  readonly fastReads?: boolean;
  /** How long a call may take: 30,000. */
  readonly timeoutMillis?: number;
  /** How long the cluster keeps each `idempotencyKey`: an hour, and at most seven days. */
  readonly idempotencyAgeMillis?: number;
  /** How long to try to reach the cluster at first: 10,000. */
  readonly connectTimeoutMillis?: number;
  /**
   * Is given the content of the new `client.json`, as a value for `JSON.stringify`, when the client has
   * followed the cluster to a later epoch. A program that saves it finds the cluster after a restart even if
   * all first machines are gone.
   */
  readonly onEpoch?: (clientJson: Record<string, unknown>) => void;
  /**
   * Called with a warning for the operator: at present only if verifying replies will be slow on this
   * machine.
   */
  readonly onWarning?: (message: string) => void;
}
