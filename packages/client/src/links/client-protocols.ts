/** The ALPN name of the client protocol. It keeps a client from talking to another server or to the replicas' mesh. */
export const CLIENT_PROTOCOL = "destiny-client/8";
/** The names that both ends accept, the preferred one first. Release 0.9.0 has only the second, whose replies lack times. */
export const CLIENT_PROTOCOLS: readonly string[] = [CLIENT_PROTOCOL, "destiny-client/7"];

/** Ends a sentence about a client that lacks the present handshake. */
export const OLD_LIBRARY = "library is too old: the oldest accepted version of Destiny is 0.9.0";
