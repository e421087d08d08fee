/** The codes of a gateway's HTTP errors. The reference in the manual shows these comments. */
export type GatewayErrorCode =
  /** The request is not HTTP/1.1, or has no TLS at a port that demands TLS. */
  | "bad-request"
  /**
   * The path has bytes beyond ASCII, has a parameter that the route does not take, or does not start with a
   * slash. Use percent-encoding, such as `%3F` for `?`.
   */
  | "bad-path"
  /** A parameter of the query is invalid, missing or repeated. The message names the parameter. */
  | "bad-query"
  /**
   * The body is not JSON, has a name twice in one object, or has a number that would be rounded. The message
   * names the line.
   */
  | "bad-json"
  /**
   * The argument of a call does not fit its schema, or a transaction or a range is invalid. Nothing has
   * changed.
   */
  | "bad-argument"
  /** `after` or `Last-Event-ID` is not a cursor of this cluster. */
  | "bad-cursor"
  /** `token` is not a `Destiny-Token` of this cluster. A token from before a restore is refused too. */
  | "bad-token"
  /** The key is empty, or is not percent-encoded UTF-8. Write `%` as `%25`. */
  | "bad-key"
  /**
   * The cluster's service does not take the operation. Use `/kv/` only with the key-value store, and keep
   * keys within their limit.
   */
  | "bad-operation"
  /** The path does not name a slot by a positive number. */
  | "bad-slot"
  /** The body that opens a relay is not a client's hello. */
  | "bad-hello"
  /** The body that was sent to a relay is not a sequence of relayed messages. */
  | "bad-frame"
  /** The connection broke before the body was complete. */
  | "aborted"
  /**
   * The request has a condition that is invalid, or that its route does not obey, and nothing was executed.
   * Only `/kv/KEY` and downloads obey `If-Match` and `If-None-Match`. A cache's `If-Modified-Since`
   * on a read is no error, and gets the full value.
   */
  | "unsupported-condition"
  /** `Range` names no byte of the attachment. `Content-Range` has the length of the content. */
  | "bad-range"
  /** `Idempotency-Key` is empty, too long, not ASCII, or given twice. */
  | "bad-idempotency-key"
  /** The `Idempotency-Key` was used for another request. This request has not executed. */
  | "idempotency-key-reused"
  /**
   * The first request with this `Idempotency-Key` was answered under the gateway's former key, and only that
   * key can get its receipt. The request is not executed again.
   */
  | "outcome-lost"
  /** A sign-in is refused or has ended, or the user has no role. The message says why. */
  | "sign-in-refused"
  /** The identity provider does not answer, or does not accept the gateway. The message has the cause. */
  | "provider-unavailable"
  /** The organisation has revoked the user. */
  | "revoked"
  /** The cluster refuses the certificate with which the gateway acts. The message says why. */
  | "bad-certificate"
  /** The gateway demands a token, and the header `Authorization: Bearer TOKEN` is missing or wrong. */
  | "unauthorized"
  /** A browser asks for a page of another site. List the site in `origins` in `replica.json`. */
  | "origin"
  /** The replica's gateway has no token, or has `relayOnly`. Use your own key, with the library or `destiny gateway`. */
  | "relay-only"
  /** The cluster does not admit this gateway's key. */
  | "not-admitted"
  /** The store's access rules do not let the gateway's key do this, or the lease belongs to another key. */
  | "access-denied"
  /** The command or query requires a role that the caller lacks. The message names it. */
  | "forbidden"
  /** The service has no command or query of this name. The message lists the names. */
  | "no-such-call"
  /** The lease has expired, was revoked, or was never granted. */
  | "no-such-lease"
  /** The next events are not kept. Read the present state and go on from there, or accept the gap with `?after=oldest`. */
  | "cursor-too-old"
  /** The key or attachment is not as `If-Match` or `If-None-Match` requires. Nothing has changed. */
  | "condition-failed"
  /**
   * The service's command or query threw an error, whose text is the message. `refusal` has the code and data
   * of a refusal. Nothing has changed.
   */
  | "call-failed"
  /**
   * The call or the next event belongs to another version of the service. `versions` names both versions.
   * Nothing has changed.
   */
  | "other-version"
  /**
   * The header `Destiny-Version` is empty, too long or not percent-encoded UTF-8, or a call names several
   * versions.
   */
  | "bad-version"
  /** A range, a transaction or a lease would exceed a limit, which the message names. Nothing has changed. */
  | "limit-exceeded"
  /**
   * The write would exceed the state's quota or the gateway's share, or the disks are nearly full. Nothing
   * has changed. Reads and deletes still work.
   */
  | "quota-exceeded"
  /**
   * Another lease still holds the lock. Repeat the request to keep waiting, or send `DELETE` to stop waiting.
   */
  | "locked"
  /** The cluster was created without this feature. */
  | "unsupported"
  /** The attachment was erased or has expired, or no command has taken it. */
  | "no-such-attachment"
  /** Too few replicas take or give the bytes of an attachment. The message says why. Repeat the request. */
  | "transfer-failed"
  /** The key has no value. */
  | "no-such-key"
  /** The path is unknown. The message lists the known paths. */
  | "no-such-path"
  /** The relay has ended. `destiny/browser` opens another. */
  | "no-such-relay"
  /** The path does not take this method. */
  | "method"
  /** The request took too long to arrive. */
  | "timeout"
  /** The gateway belongs to another cluster than the page's `client.json`. */
  | "other-cluster"
  /** The value is above its limit. Divide the value, or store it elsewhere and its address here. */
  | "too-large"
  /** The command has executed, but its result is above the limit. */
  | "result-too-large"
  /** The body has a `Content-Encoding`. Send the value uncompressed. */
  | "encoded"
  /**
   * The replica does not know the name in the `Host` header. Use its address, or list the name in `hostNames`
   * in `replica.json`.
   */
  | "host"
  /** The headers and the path are above their limit. Drop cookies and the like. */
  | "header-too-large"
  /** The service failed on this command, at every replica alike. Correct the command or the service. */
  | "service-failed"
  /**
   * Another process uses the gateway's key. Check that the replica or `destiny gateway` does not run twice.
   */
  | "superseded"
  /** The gateway failed unexpectedly. Its log has the error. */
  | "internal"
  /** The cluster refuses the command for a reason that the message gives. */
  | "refused"
  /**
   * A limit is reached, which the message names. The command had no effect: come back after `Retry-After`.
   */
  | "busy"
  /** `destiny import-etcd` is running or was interrupted. The call had no effect. */
  | "importing"
  /**
   * The replica is starting, or `destiny gateway` has not reached the cluster yet. Come back after
   * `Retry-After`.
   */
  | "starting"
  /** The gateway is stopping. The command may have executed, or may yet. */
  | "stopping"
  /** The replica has no stable checkpoint from which to prove a value. Ask later, or ask another replica. */
  | "no-checkpoint"
  /**
   * The replica answers no local read, because it is no member, is fetching the state, or is changing its
   * epoch. Or the gateway lacks the called function, and may know an older version. Ask another replica.
   */
  | "not-serving"
  /** The replica could not show the write that `token` names before the deadline. Ask another replica. */
  | "not-visible"
  /**
   * No verified reply came in time, and the command may have executed. Read the key before you repeat the
   * command.
   */
  | "unknown-outcome"
  /** The command could not be sent in time and will not execute. Repeat it. */
  | "not-sent";

/** Further codes, with which only the page server of `destiny up` answers. */
export type PageErrorCode = "key" | "state" | "failed" | "down";
