import type { DestinyError } from "./errors.ts";

/**
 * What every `connect` may be told, in Node and in browsers. All have defaults. Its file needs no types of
 * Node, because pages are compiled without them.
 */
export interface CommonOptions {
  /**
   * Lets `key` act for a user: the text that the organisation's issuer has made. A function is called at first,
   * and again to renew the certificate: before each expiry, and when the cluster refuses the certificate.
   */
  readonly certificate?: string | (() => string | PromiseLike<string>) | undefined;
  /**
   * Called once when the certified key has ended for good, as by a revocation or a sign-out. The connection has
   * then closed.
   */
  readonly onSignedOut?: (error: DestinyError) => void;
  /** Number of the replica that is to propose this client's commands. Without it, the nearest one does. */
  readonly coordinator?: number;
  /**
   * Whether calls that are under way together execute in the order in which they were made: true. With false,
   * and without `coordinator`, the connection uses all coordinators at once while the links between the
   * replicas are the limit.
   */
  readonly ordered?: boolean;
  /**
   * Whether queries may be answered without a slot. True by default if `client.json` shows that all members
   * have vouched for such answers since the cluster was founded.
   */
  readonly fastReads?: boolean;
  /** How long a call may take: 30,000. */
  readonly timeoutMillis?: number;
  /**
   * How long the cluster keeps each `idempotencyKey`, up to seven days. Without it, a key lasts a day where there is
   * room, and at least an hour.
   */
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
   * Called with a warning for the operator: verifying replies will be slow on this machine, a signing
   * function or the renewal of a certificate has begun to fail, or `openSignIn` cannot reach the cluster.
   */
  readonly onWarning?: (message: string) => void;
}
