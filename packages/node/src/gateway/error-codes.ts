/** The codes of a replica's HTTP errors. The reference in the manual shows these comments. */
export type GatewayErrorCode =
  /** The request is not HTTP/1.1. */
  | "bad-request"
  /** The path has bytes beyond ASCII, has a query string, or does not start with a slash. Use percent-encoding, such as `%3F` for `?`. */
  | "bad-path"
  /** The key is empty, or is not percent-encoded UTF-8. Write `%` as `%25`. */
  | "bad-key"
  /** The cluster's service does not take the operation. Use `/kv/` only with the key-value store, and keep keys within their limit. */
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
   * The request has `If-Match`, `If-None-Match` or another condition, and nothing was executed. Write a service with a
   * conditional command. A cache's `If-None-Match` or `If-Modified-Since` on a read is no error, and gets the full value.
   */
  | "unsupported-condition"
  /** A browser asks for a page of another site. List the site in `origins` in `replica.json`. */
  | "origin"
  /** The genesis lists the clients, and this gateway is not among them. */
  | "not-admitted"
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
  /** The replica does not know the name in the `Host` header. Use its address, or list the name in `hostNames` in `replica.json`. */
  | "host"
  /** The headers and the path are above their limit. Drop cookies and the like. */
  | "header-too-large"
  /** The service failed on this command, at every replica alike. Correct the command or the service. */
  | "service-failed"
  /** Another process uses the gateway's key. Check that the replica does not run twice. */
  | "superseded"
  /** The gateway failed unexpectedly. The replica's log has the error. */
  | "internal"
  /** The cluster refuses the command for a reason that the message gives. */
  | "refused"
  /** A limit is reached, which the message names. The command had no effect: come back after `Retry-After`. */
  | "busy"
  /** The replica is starting. Come back after `Retry-After`. */
  | "starting"
  /** The replica is stopping. The command may have executed, or may yet. */
  | "stopping"
  /** The replica has no stable checkpoint from which to prove a value. Ask later, or ask another replica. */
  | "no-checkpoint"
  /** No verified reply came in time, and the command may have executed. Read the key before you repeat the command. */
  | "unknown-outcome"
  /** The command could not be sent in time and will not execute. Repeat it. */
  | "not-sent";

/** Further codes, with which only the page server of `destiny up` answers. */
export type PageErrorCode = "key" | "state" | "failed" | "down";
